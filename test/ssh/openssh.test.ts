import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { runDeployment } from '../../scripts/lib/deploy/deploy.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import type { SshConnectOptions } from '../../scripts/lib/ssh/remote.ts'
import { defaultDeployOptions, type DeployRequest } from '../../scripts/lib/engine/request.ts'
import { cachedFakeSecrets } from '../quick-secrets.ts'
import { openSshSkipReason } from './loopback-sshd.ts'
import {
  assertSshServerUsesSandboxRoot,
  startBenchmarkSshServers,
  type BenchmarkSshServers,
} from '../../scripts/lib/bench/openssh-servers.ts'
import { generateSshKeyPair } from '../../scripts/lib/simulator/ssh-server.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { expectFailure, assertFailure } from '../tools/assert-refused.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const test = suite<{ lab: BenchmarkSshServers }>('deploy over OpenSSH')
const real = testUnlessSkipped(openSshSkipReason, test)

const addresses = { n1: '192.0.2.11', n2: '192.0.2.12', n3: '192.0.2.13' }
const { username } = userInfo()
const rendering = (body: string, asks = 'web.service') =>
  renderSmallLab({ body, asks, more: true }, {}, Object.keys(addresses), username)

if (openSshSkipReason === null) {
  test.before(async (context) => {
    context.lab = await startBenchmarkSshServers(addresses, ['etc/web', 'usr/sbin'])
    for (const host of Object.keys(addresses)) writeFileSync(join(context.lab.root(host), 'usr/sbin/web'), '')
  })
  // `lab` is undefined if the setup failed. Throwing here would hide the original error.
  test.after(async ({ lab }: { lab?: BenchmarkSshServers }) => {
    await lab?.close()
  })
}

const ways = Object.fromEntries(Object.values(rendering('x').hosts).map(({ host, way }) => [host, way]))
const secrets = cachedFakeSecrets()

function options(lab: BenchmarkSshServers, more: Partial<SshConnectOptions> = {}): SshConnectOptions {
  return {
    routes: ways,
    knownHosts: parseKnownHosts(lab.knownHosts),
    identity: { privateKey: lab.privateKey },
    dial: lab.dial,
    ...more,
  }
}

let now = 0
function request(lab: BenchmarkSshServers, target: DeployRequest['target']): DeployRequest {
  return {
    target,
    renderers: [webRenderer],
    secrets,
    commit: null,
    apply: true,
    ...defaultDeployOptions,
    deployLast: [],
    connect: createSshConnector(options(lab)),
    // A fake clock is enough, because it is only used for waiting.
    clock: { now: () => now, sleep: (ms) => Promise.resolve(void (now += ms)), after: () => () => {} },
    report: () => {},
    owner: 'test',
    run: 'test',
    token: `t${(now += 1)}`,
  }
}

const ends = (outcome: { hosts: Readonly<Record<string, { outcome: string }>> }) =>
  Object.values(outcome.hosts).map(({ outcome: end }) => end)

real(
  'a deployment over OpenSSH installs the files, and a second one has nothing to do',
  async ({ lab }: { lab: BenchmarkSshServers }) => {
    const first = await expectSuccess(runDeployment(request(lab, rendering('one'))))
    assert.equal(ends(first), ['applied', 'applied', 'applied'])
    const file = join(lab.root('n2'), 'etc/web/key.priv')
    assert.is(statSync(file).mode & 0o777, 0o600)
    assert.is(readFileSync(join(lab.root('n2'), 'etc/web/web.conf'), 'utf8'), 'one\n')
    const callCount = lab.systemctlCalls('n2').length
    const second = await runDeployment(request(lab, rendering('one')))
    assert.equal(ends(second), ['unchanged', 'unchanged', 'unchanged'])
    assert.is(lab.systemctlCalls('n2').length, callCount)
  },
)

real('a change that fails its probe is rolled back over OpenSSH', async ({ lab }: { lab: BenchmarkSshServers }) => {
  const outcome = await runDeployment(request(lab, rendering('two', 'missing.service')))
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  for (const host of Object.keys(addresses))
    assert.is(readFileSync(join(lab.root(host), 'etc/web/web.conf'), 'utf8'), 'one\n')
})

real(
  'a host whose key is not pinned, or has changed, is refused when connecting',
  async ({ lab }: { lab: BenchmarkSshServers }) => {
    const way = ways['n1']
    if (way === undefined) throw new Error('n1 has no SSH route')
    const unknown = await expectFailure(
      createSshConnector(options(lab, { knownHosts: parseKnownHosts('') }))('n1', way),
    )
    assertFailure(unknown.failure, 'host-key-unpinned')
    assert.is(unknown.exit, 4)
    const [, other] = lab.knownHosts.split('\n')
    const swapped = await expectFailure(
      createSshConnector(
        options(lab, { knownHosts: parseKnownHosts((other ?? '').replace('192.0.2.12', '192.0.2.11')) }),
      )('n1', way),
    )
    assert.match(swapped.message, 'does not match the pinned key')
    assert.match(swapped.message, /SHA256:/)
  },
)

real('a rejected login key is reported as such', async ({ lab }: { lab: BenchmarkSshServers }) => {
  const way = ways['n1']
  if (way === undefined) throw new Error('n1 has no SSH route')
  const { privateKey: stranger } = generateSshKeyPair()
  const error = await expectFailure(createSshConnector(options(lab, { identity: { privateKey: stranger } }))('n1', way))
  assert.match(error.message, 'refuses the key')
})

real(
  'a second address is tried if the first does not answer, and a command ends at its time limit',
  async ({ lab }: { lab: BenchmarkSshServers }) => {
    const way = ways['n1']
    if (way === undefined) throw new Error('n1 has no SSH route')
    const known = `${lab.knownHosts}${lab.knownHosts.split('\n')[0]?.replace('192.0.2.11', '192.0.2.99')}\n`
    const remote = await createSshConnector(options(lab, { knownHosts: parseKnownHosts(known) }))('n1', {
      ...way,
      addresses: ['192.0.2.99', ...way.addresses],
    })
    assert.is(remote.endpoint.address, '192.0.2.11')
    const late = await expectFailure(remote.exec('sleep 5', '', 200))
    assert.match(late.message, 'no response within')
    remote.close()
  },
)

real(
  'the sandbox check rejects a server whose commands use another root folder',
  ({ lab }: { lab: BenchmarkSshServers }) => {
    const port = lab.port(addresses.n1)
    assertSshServerUsesSandboxRoot(port, lab.identity, lab.root('n1'))
    assert.throws(
      () => assertSshServerUsesSandboxRoot(port, lab.identity, lab.root('n2')),
      /n1 as their root instead of .*n2$/,
    )
  },
)

real('a guest is reached through a node', async ({ lab }: { lab: BenchmarkSshServers }) => {
  const way = ways['n2']
  if (way === undefined) throw new Error('n2 has no SSH route')
  // sshd opens the forwarded connection itself, so the jump must target the real port that n2's address is mapped to.
  const socket = await lab.dial('192.0.2.12', 22)
  if (!(socket instanceof Socket)) throw new Error('n2 is not reached through a socket')
  const port = socket.remotePort ?? 0
  socket.destroy()
  const key = lab.knownHosts.split('\n')[1]?.split(' ').slice(1).join(' ')
  const knownHosts = parseKnownHosts(`${lab.knownHosts}[127.0.0.1]:${port} ${key}\n`)
  const guest = { ...way, addresses: ['127.0.0.1'], port, via: ['n3', 'n1'] }
  const remote = await createSshConnector(options(lab, { knownHosts }))('guest', guest)
  const { stdout } = await remote.exec('printf %s "$QUORATE_ROOT"', '', 5000)
  assert.is(stdout, lab.root('n2'))
  remote.close()
})

real(
  'an upload does not overwrite a file, and the state folder has mode 0700',
  async ({ lab }: { lab: BenchmarkSshServers }) => {
    const way = ways['n1']
    if (way === undefined) throw new Error('n1 has no SSH route')
    const remote = await createSshConnector(options(lab))('n1', way)
    const path = join(lab.root('n1'), 'run/upload')
    await remote.put([{ path, content: Buffer.from('first') }], 5000)
    await expectFailure(remote.put([{ path, content: Buffer.from('second') }], 5000))
    assert.is(readFileSync(path, 'utf8'), 'first')
    assert.is(statSync(join(lab.root('n1'), 'var/lib/quorate')).mode & 0o777, 0o700)
    assert.ok(existsSync(path))
    remote.close()
  },
)

test.run()
