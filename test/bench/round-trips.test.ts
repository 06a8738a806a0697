/** Counts a deployment's round trips to a host, using real OpenSSH. Round trips are what makes a distant host slow. */
import { appendFileSync, readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { generateAgentLab } from '../../scripts/lib/bench/synthetic-labs.ts'
import { startBenchmarkSshServers, type BenchmarkSshServers } from '../../scripts/lib/bench/openssh-servers.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { runDeployment } from '../../scripts/lib/deploy/deploy.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { defaultDeployOptions } from '../../scripts/lib/engine/request.ts'
import { cachedFakeSecrets } from '../quick-secrets.ts'
import { openSshSkipReason } from '../ssh/loopback-sshd.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { renderLabSources } from '../definition/valid-lab.ts'

const test = suite<{ lab: BenchmarkSshServers }>('round trips to a host')
const real = testUnlessSkipped(openSshSkipReason, test)

const addresses = { n1: '192.0.2.11', n2: '192.0.2.12' }

if (openSshSkipReason === null) {
  test.before(async (context) => {
    context.lab = await startBenchmarkSshServers(addresses, ['etc/agent'])
  })
  test.after(async ({ lab }) => {
    await lab.close()
  })
}

function rendered(edition: 0 | 1): LabRendering {
  return renderLabSources(generateAgentLab(addresses, userInfo().username, edition))
}

/** Deploys and returns the requests sent to n2: the verb of each call, "connect", "put" and "put host.sh". */
async function listRequests(lab: BenchmarkSshServers, target: LabRendering, token: string): Promise<readonly string[]> {
  const asked: string[] = []
  const ways = Object.fromEntries(Object.values(target.hosts).map(({ host, way }) => [host, way]))
  const connect = createSshConnector({
    routes: ways,
    knownHosts: parseKnownHosts(lab.knownHosts),
    identity: { privateKey: readFileSync(lab.identity, 'utf8') },
    dial(address, port) {
      if (address === addresses.n2) asked.push('connect')
      return lab.dial(address, port)
    },
  })
  const counting: SshHostConnector = async (host, way) => {
    const note = (what: string) => {
      if (host === 'n2') asked.push(what)
    }
    const remote = await connect(host, way)
    return {
      ...remote,
      exec: (command, stdin, ms, parts) => {
        note(/^main '([a-z-]+)/.exec(stdin)?.[1] ?? command)
        return remote.exec(command, stdin, ms, parts)
      },
      put: (files, ms) => {
        note(files.some(({ path }) => path.endsWith('/host.sh')) ? 'put host.sh' : 'put')
        return remote.put(files, ms)
      },
    }
  }
  let now = Number(token) * 1e6
  await expectSuccess(
    runDeployment({
      target,
      renderers,
      secrets: cachedFakeSecrets(),
      commit: null,
      apply: true,
      ...defaultDeployOptions,
      deployLast: [],
      connect: counting,
      clock: { now: () => now, sleep: (ms) => Promise.resolve(void (now += ms)), after: () => () => {} },
      report: () => {},
      owner: 'test',
      run: 'test',
      token: `t${token}`,
    }),
  )
  return asked
}

real(
  'a step makes at most eleven requests and one login to its host, and a run without changes only inspects it',
  async ({ lab }: { lab: BenchmarkSshServers }) => {
    assert.ok((await listRequests(lab, rendered(0), '1')).includes('put host.sh'))
    const all = await listRequests(lab, rendered(1), '2')
    const [begin, end] = [all.indexOf('open'), all.indexOf('confirm') + 1]
    const step = all.slice(begin, end)
    // There are four probes, because a reloaded or restarted unit must keep running for its soak time.
    assert.equal([...new Set(step)], ['open', 'put', 'stage', 'arm', 'activate', 'connect', 'probe', 'confirm'])
    assert.ok(step.length <= 11, step.join(', '))
    assert.is(step.filter((request) => request === 'connect').length, 1)
    assert.equal(all.slice(0, begin), ['connect', 'inspect', 'lease', 'fence', 'inspect', 'look'])
    assert.equal(all.slice(end), ['inspect', 'prune', 'lease'])
    assert.equal(await listRequests(lab, rendered(1), '3'), ['connect', 'inspect'])

    // A host with another script, even a damaged one, gets the upload again.
    appendFileSync(join(lab.root('n2'), 'var/lib/quorate/host.sh'), '\n')
    assert.ok((await listRequests(lab, rendered(0), '4')).includes('put host.sh'))
  },
)

test.run()
