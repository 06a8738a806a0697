import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import {
  waitForSshdPort,
  findFreePort,
  startBenchmarkSshServers,
  localSshdBinaryPath,
  type BenchmarkSshServers,
} from '../../scripts/lib/bench/openssh-servers.ts'
import { runDeployment } from '../../scripts/lib/deploy/deploy.ts'
import { sshKeyFingerprint, parseKnownHosts, sshKeyType } from '../../scripts/lib/ssh/known-hosts.ts'
import { defaultDeployOptions } from '../../scripts/lib/engine/request.ts'
import { createFakeSecrets } from '../../scripts/lib/secrets/fake-secrets.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { runTrustCommand, type TrustCommandOptions } from '../../scripts/commands/trust.ts'
import { assertContract } from '../contracts/contract.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { createSshHostKeyScanner } from '../../scripts/lib/ssh/key-scan.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { createTempFolder } from '../tools/folders.ts'
import { openSshSkipReason } from './loopback-sshd.ts'

interface Context {
  readonly lab: BenchmarkSshServers
  /** Contains a lab definition with the same hosts. */
  readonly folder: string
}

const test = suite<Context>('trust over OpenSSH')
const real = testUnlessSkipped(openSshSkipReason, test)

const addresses = { n1: '192.0.2.11', n2: '192.0.2.12', n3: '192.0.2.13' }
const { username } = userInfo()

if (openSshSkipReason === null) {
  test.before(async (context) => {
    const lab = await startBenchmarkSshServers(addresses, ['etc/web', 'usr/sbin'])
    const folder = join(createTempFolder(), 'lab')
    Object.assign(context, { lab, folder })
    mkdirSync(join(folder, 'nodes'), { recursive: true })
    const management = `management: { network: public, user: ${username} }`
    writeFileSync(join(folder, 'lab.yaml'), `name: small\nplatform: debian\n${management}\n`)
    writeFileSync(join(folder, 'networks.yaml'), 'public: { carrier: physical }\n')
    for (const [index, [host, address]] of Object.entries(addresses).entries()) {
      writeFileSync(join(lab.root(host), 'usr/sbin/web'), '')
      const text = `id: ${index + 1}\naddresses: { public: { port: eth0, address: ${address}/24 } }\n`
      writeFileSync(join(folder, `nodes/${host}.yaml`), text)
    }
  })
  test.after(async ({ lab }: Partial<Context>) => {
    await lab?.close()
  })
}

/** Runs the command and returns its output. */
async function runTrust(
  { lab, folder }: Context,
  positionals: readonly string[],
  more: Partial<TrustCommandOptions> = {},
) {
  const { printed, terminal } = recordingTerminal()
  const options = { lab: folder, json: false, positionals, replace: [], ...more }
  const exit = await runTrustCommand(options, terminal, (ways, knownHosts) =>
    Promise.resolve(
      createSshHostKeyScanner({ routes: ways, knownHosts, identity: { privateKey: lab.privateKey }, dial: lab.dial }),
    ),
  )
  return { exit, out: printed.out }
}

const keyIn = ({ lab }: Context, host: keyof typeof addresses) =>
  Buffer.from(
    lab.knownHosts
      .split('\n')
      .find((line) => line.startsWith(addresses[host]))
      ?.split(' ')[2] ?? '',
    'base64',
  )
const pinsOf = ({ folder }: Context) => readFileSync(join(folder, 'known_hosts'), 'utf8')

real('without fingerprints, trust shows every host key, pins none and exits with 4', async (context: Context) => {
  const { exit, out } = await runTrust(context, [])
  assert.is(exit, 4)
  for (const host of ['n1', 'n2', 'n3'] as const)
    assert.match(
      out,
      `${host} (${addresses[host]})  not pinned\n  ssh-ed25519  ${sshKeyFingerprint(keyIn(context, host))}\n`,
    )
  assert.match(out, 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')
  assert.throws(() => pinsOf(context), /ENOENT/)
  const { out: json } = await runTrust(context, [], { json: true })
  assertContract('trust', JSON.parse(json))
})

real('trust pins nothing if one of three fingerprints is wrong', async (context: Context) => {
  const print = (host: 'n1' | 'n2') => sshKeyFingerprint(keyIn(context, host))
  const words = [`n1=${print('n1')}`, `n2=${print('n2')}`, `n3=${print('n2')}`]
  const error = await runTrust(context, words).catch((thrown: unknown) => thrown)
  assert.instance(error, FailureError)
  assertFailure((error as FailureError).failure, 'fingerprint-mismatch', ['n3', print('n2')])
  assert.throws(() => pinsOf(context), /ENOENT/)
})

real('a deployment accepts exactly the hosts that trust has pinned', async (context: Context) => {
  const { lab } = context
  const rendering = renderSmallLab({ body: 'one' }, {}, Object.keys(addresses), username)
  const ways = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  const deployed = async () =>
    await runDeployment({
      target: rendering,
      renderers: [webRenderer],
      secrets: createFakeSecrets(),
      commit: null,
      apply: true,
      ...defaultDeployOptions,
      deployLast: [],
      connect: createSshConnector({
        routes: ways,
        knownHosts: parseKnownHosts(pinsOf(context)),
        identity: { privateKey: lab.privateKey },
        dial: lab.dial,
      }),
      clock: clock(),
      report: () => {},
      owner: 'test',
      run: 'test',
      token: 'trust',
    })
  const one = await runTrust(context, ['n1'], { fingerprint: sshKeyFingerprint(keyIn(context, 'n1')) })
  assert.is(one.exit, 0, one.out)
  assert.match((await deployed()).failure?.what ?? '', 'the host key of n2 (192.0.2.12) is not pinned')
  const words = (['n2', 'n3'] as const).map((host) => `${host}=${sshKeyFingerprint(keyIn(context, host))}`)
  const { exit, out } = await runTrust(context, words, { json: true })
  assert.is(exit, 0)
  assertContract('trust', JSON.parse(out))
  await expectSuccess(deployed())
})

real('trust refuses the changed key of a reinstalled host without --replace', async (context: Context) => {
  const { folder } = context
  const file = join(folder, 'known_hosts')
  const before = `# mine\n${pinsOf(context).replace(/^192\.0\.2\.12 (.*)$/m, `192.0.2.12,n2 ssh-ed25519 ${keyIn(context, 'n1').toString('base64')}`)}`
  writeFileSync(file, before)
  assert.match((await runTrust(context, ['n2'])).out, 'n2 (192.0.2.12)  CHANGED: ')
  const fingerprint = sshKeyFingerprint(keyIn(context, 'n2'))
  const error = await runTrust(context, ['n2'], { fingerprint }).catch((thrown: unknown) => thrown)
  assert.match((error as FailureError).message, 'THE HOST KEY OF n2 HAS CHANGED')
  assert.is(pinsOf(context), before)
  const { exit, out } = await runTrust(context, ['n2'], { fingerprint, replace: ['n2'] })
  assert.is(exit, 0, out)
  assert.match(out, `removed: ${sshKeyFingerprint(keyIn(context, 'n1'))} of n2 (192.0.2.12)`)
  assert.match(pinsOf(context), /^# mine$/m)
  assert.match(pinsOf(context), /^n2 ssh-ed25519 /m)
  assert.is((await runTrust(context, [])).exit, 0)
})

real('trust --from imports keys from a known_hosts file with hashed names', async (context: Context) => {
  const [mine, pins] = ['mine', 'pins'].map((name) => join(context.folder, '..', name)) as [string, string]
  writeFileSync(mine, context.lab.knownHosts)
  execFileSync('ssh-keygen', ['-q', '-H', '-f', mine], { stdio: 'ignore' })
  assert.not.match(readFileSync(mine, 'utf8'), '192.0.2')
  const { exit, out } = await runTrust(context, [], { from: mine, knownHosts: pins })
  assert.is(exit, 0, out)
  assert.is(readFileSync(pins, 'utf8').split('\n').length, 4)
})

real("a guest's key is scanned through a node, but only if that node is pinned", async ({ lab }: Context) => {
  const way = { addresses: ['127.0.0.1'], port: lab.port(addresses.n2), user: username, via: ['n1'], carriers: [] }
  const ways = { n1: { ...way, addresses: [addresses.n1], port: 22, via: [] } }
  const identity = { privateKey: lab.privateKey }
  const read = (pins: string) =>
    createSshHostKeyScanner({ routes: ways, knownHosts: parseKnownHosts(pins), identity, dial: lab.dial })
  const [shown] = await read(lab.knownHosts)('guest', way)
  const key = lab.knownHosts.split('\n')[1]?.split(' ')[2]
  assert.equal(
    shown?.keys.map((each) => each.toString('base64')),
    [key],
  )
  const error = await read('')('guest', way).catch((thrown: unknown) => thrown)
  assert.match(
    (error as FailureError).message,
    'guest cannot be reached: through n1: the host key of n1 (192.0.2.11) is not',
  )
})

real('the key scan finds the same keys as ssh-keyscan, and ssh-keygen finds a pin for another port', async () => {
  await withKeyServer(async (port, folder) => {
    const scanned = execFileSync('ssh-keyscan', ['-p', String(port), '127.0.0.1'], {
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    const way = { addresses: ['127.0.0.1'], port, user: username, via: [], carriers: [] }
    const read = createSshHostKeyScanner({ routes: {}, knownHosts: parseKnownHosts(''), identity: { agent: '' } })
    const [shown] = await read('here', way)
    const lines = (shown?.keys ?? []).map((key) => `[127.0.0.1]:${port} ${sshKeyType(key)} ${key.toString('base64')}`)
    assert.is(lines.length, 3)
    assert.equal(lines.toSorted(), scanned.toString().trim().split('\n').toSorted())
    const pins = join(folder, 'pins')
    writeFileSync(pins, `${lines[0]}\n`)
    assert.match(execFileSync('ssh-keygen', ['-F', `[127.0.0.1]:${port}`, '-f', pins]).toString(), 'found: line 1')
  })
})

/** A fake clock that advances only during sleep(). */
function clock() {
  let now = 0
  return { now: () => now, sleep: (ms: number) => Promise.resolve(void (now += ms)), after: () => () => {} }
}

/** Runs a server that has a host key of each type and rejects all logins. */
async function withKeyServer(does: (port: number, folder: string) => Promise<void>): Promise<void> {
  const folder = createTempFolder()
  const port = await findFreePort()
  const keys = ['ed25519', 'ecdsa', 'rsa'].map((type) => join(folder, type))
  for (const key of keys) execFileSync('ssh-keygen', ['-q', '-t', key.slice(folder.length + 1), '-N', '', '-f', key])
  const settings = [`Port ${port}`, 'ListenAddress 127.0.0.1', 'AuthorizedKeysFile none', 'PasswordAuthentication no']
  const config = [...settings, 'UsePAM no', 'PidFile none', ...keys.map((key) => `HostKey ${key}`), ''].join('\n')
  writeFileSync(join(folder, 'config'), config)
  const child = spawn(localSshdBinaryPath ?? '', ['-D', '-f', join(folder, 'config')], { stdio: 'ignore' })
  const gone = new Promise((resolve) => child.once('close', resolve))
  try {
    await waitForSshdPort(port, () => 'see its configuration')
    await does(port, folder)
  } finally {
    child.kill()
    await gone
  }
}

test.run()
