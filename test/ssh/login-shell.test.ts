/** Login shells other than sh, and shells that print text. Uses real shells and a real OpenSSH server. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { startBenchmarkSshServers } from '../../scripts/lib/bench/openssh-servers.ts'
import { runDeployment } from '../../scripts/lib/deploy/deploy.ts'
import { defaultDeployOptions } from '../../scripts/lib/engine/request.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { dialTcp } from '../../scripts/lib/ssh/login.ts'
import { rootShellCommand } from '../../scripts/lib/ssh/remote.ts'
import { cachedFakeSecrets } from '../quick-secrets.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { openSshSkipReason, createSshSandbox } from './loopback-sshd.ts'

const box = createSshSandbox()
test.after(() => box.close())
const { username } = userInfo()

for (const shell of ['bash', 'fish', 'tcsh', 'zsh']) {
  const path = ['/usr/bin', '/bin'].map((folder) => join(folder, shell)).find((file) => existsSync(file))
  const skipReason = path === undefined ? `no ${shell} here: apt-get install ${shell}` : null
  testUnlessSkipped(skipReason, test)(`${shell} starts the root shell for root and for a sudo user`, () => {
    const bin = join(box.folder, 'sudo')
    mkdirSync(bin, { recursive: true })
    // A test double of sudo.
    writeFileSync(join(bin, 'sudo'), '#!/bin/sh\n[ "$2" != -l ] || exit 0\nshift\nBY=sudo exec "$@"\n', { mode: 0o755 })
    // Without this folder, fish starts to generate completions in the background.
    mkdirSync(join(box.folder, '.local/share/fish/generated_completions'), { recursive: true })
    const options = {
      env: { HOME: box.folder, PATH: `${bin}:/usr/bin:/bin`, SHLVL: '1' },
      input: 'echo "${BY-root}"\n',
    }
    // This is how sshd runs a command.
    const run = (user: string) => execFileSync(path ?? '', ['-c', rootShellCommand({ user })], options).toString()
    assert.equal([run('root'), run('deployer')], ['root\n', 'sudo\n'])
  })
}

/** Deploys to three hosts. The shell of n2 prints text without a final newline, also before SFTP if `breaksSftp`. */
function deployWithGreeting(breaksSftp: boolean, lacksPackage = false) {
  const addresses = { n1: '192.0.2.11', n2: '192.0.2.12', n3: '192.0.2.13' }
  return useAndClose(startBenchmarkSshServers(addresses, ['etc/web', 'usr/sbin']), async (lab) => {
    for (const host of lacksPackage ? ['n2', 'n3'] : Object.keys(addresses))
      writeFileSync(join(lab.root(host), 'usr/sbin/web'), '')
    // With these test doubles, an installation ends the run with another error.
    for (const program of lacksPackage ? ['apt-get', 'systemd-run'] : [])
      writeFileSync(`${lab.root('n1')}.bin/${program}`, '#!/bin/sh\nexit 100\n', { mode: 0o755 })
    const shell = `export QUORATE_ROOT=${lab.root('n2')} PATH=${lab.root('n2')}.bin:/usr/bin:/bin`
    const greeting = breaksSftp
      ? 'printf Welcome'
      : 'case $SSH_ORIGINAL_COMMAND in *sftp*) ;; *) printf Welcome ;; esac'
    const script = join(box.folder, `shell-${breaksSftp}`)
    writeFileSync(script, `${shell}\n${greeting}\nexec sh -c "$SSH_ORIGINAL_COMMAND"\n`)
    const n2 = await box.sshd(lab.identity, `ForceCommand sh ${script}`, 'Subsystem sftp /usr/lib/openssh/sftp-server')
    const target = renderSmallLab({ body: 'one', asks: 'web.service' }, {}, Object.keys(addresses), username)
    const pins = `${lab.knownHosts}${n2.pin.replace(/^\S+/, addresses.n2)}`
    let now = 0
    const outcome = await runDeployment({
      ...defaultDeployOptions,
      target: { ...target, packages: 'install' },
      renderers: [webRenderer],
      secrets: cachedFakeSecrets(),
      commit: null,
      apply: true,
      deployLast: [],
      connect: createSshConnector({
        routes: Object.fromEntries(Object.values(target.hosts).map(({ host, way }) => [host, way])),
        knownHosts: parseKnownHosts(pins),
        identity: { privateKey: readFileSync(lab.identity, 'utf8') },
        dial: (address, port) => (address === addresses.n2 ? dialTcp('127.0.0.1', n2.port) : lab.dial(address, port)),
      }),
      clock: { now: () => now, sleep: (ms) => Promise.resolve(void (now += ms)), after: () => () => {} },
      report: () => {},
      owner: 'test',
      run: 'test',
      token: 'test',
    })
    const written = Object.keys(addresses).filter((host) => readdirSync(join(lab.root(host), 'etc/web')).length > 0)
    return { outcome, written, calls: lab.systemctlCalls('n1') }
  })
}

const real = testUnlessSkipped(openSshSkipReason, test)

real(
  'a login shell whose output breaks SFTP is reported before the first step, and before any package is installed',
  async () => {
    const { outcome, written, calls } = await deployWithGreeting(true, true)
    assertFailure(outcome.failure, 'ssh-shell-output', ['n2', 'Welcome'])
    assert.equal([outcome.exit, written, calls], [4, [], []])
  },
)

real("a login shell's output is harmless if it does not reach SFTP", async () => {
  const { outcome, written } = await deployWithGreeting(false)
  assert.equal([outcome.failure, written], [null, ['n1', 'n2', 'n3']])
})

test.run()
