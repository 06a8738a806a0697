/** What every command gets from `withHosts` and `withLease`, on scripted hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { withHosts } from '../../scripts/lib/hosts/hosts.ts'
import { withLease } from '../../scripts/lib/hosts/lease/with-lease.ts'
import { waitUntilClear } from '../../scripts/lib/hosts/wait-until-clear.ts'
import { withInspectedHosts } from '../../scripts/lib/procedures/inspected-hosts.ts'
import { releaseHosts } from '../../scripts/lib/procedures/release.ts'
import { mergeSshRoutes } from '../../scripts/lib/ssh/routes.ts'
import { readSourceTree } from '../conventions/source-tree.ts'
import { assertRefused } from '../tools/assert-refused.ts'
import { renderSmallLab } from '../deployment/labs/small-lab.ts'
import { createScriptedHosts } from '../deployment/scripted-hosts.ts'

const target = renderSmallLab({ body: 'one' })
const request = { owner: 'test', run: 'by hand', token: 'token', target, apply: true, without: [], report() {} }
const upkeep = { ...request, command: 'upkeep' } as const
const down = new FailureError({ code: 'host-unreachable', what: 'timed out', where: '-', now: '-', next: '-' }, 4)

/** The lease reports the fencing number 1, but n3 has 41. The hosts in `off` do not answer calls of the lease. */
function createHosts() {
  const [calls, off] = [[] as string[], new Set<string>()]
  const hosts = createScriptedHosts({
    inspect: ({ host }) => [
      ['fence', host === 'n3' ? '41' : '1'],
      ['ha', calls.includes(`${host} fence 42`) ? 'armed' : 'none'],
    ],
    lease({ host, words }) {
      if (off.has(host)) throw down
      calls.push(`${host} ${words[0]}`)
      return [['fence', '1']]
    },
    fence: ({ host, input }) => (calls.push(`${host} fence ${input[0]![1]}`), []),
    release: [['state'], ['released']],
  })
  return { ...hosts, calls, off }
}

function underLease(hosts: ReturnType<typeof createHosts>, work: Parameters<typeof withLease>[2]) {
  const inspect = () => Promise.resolve({ facts: new Map() })
  return withLease({ ...request, ...hosts }, { known: new Map(), inspect, ifTimerPending: 'wait', fence: [] }, work)
}

test('one place opens a session, and one takes the lease', () => {
  const sources = readSourceTree('scripts', /\.ts$/)
  const findCallers = (name: string) =>
    sources.filter(({ text }) => new RegExp(`(?<!function )\\b${name}\\(`).test(text)).map(({ path }) => path)
  assert.equal(findCallers('openHostSession'), ['scripts/lib/hosts/hosts.ts'])
  assert.equal(findCallers('takeLeaseOnMajority'), ['scripts/lib/hosts/lease/wait-for-lease.ts'])
  for (const name of ['takeLeaseOnceExpired', 'fenceOutOlderRuns', 'createHostCommandRunner'])
    assert.equal(findCallers(name), ['scripts/lib/hosts/lease/with-lease.ts'], name)
})

test('without the lease, a changing command is not even sent', async () => {
  const hosts = createHosts()
  const ending = withHosts(mergeSshRoutes(target, {}), hosts, ({ commands }) => commands.run('n1', ['reboot']))
  assert.match(await ending.then(() => 'it ran', String), 'without the lease')
  assert.equal(hosts.verbs, [])
})

test('a dry run inspects each host once, and takes no lease', async () => {
  const hosts = createHosts()
  await withInspectedHosts(hosts, { ...upkeep, apply: false }, () => Promise.resolve())
  assert.equal(hosts.verbs, ['inspect', 'inspect', 'inspect'])
})

test('a procedure gets facts that were read after the nodes were fenced above the highest number of any host', async () => {
  const facts = await withInspectedHosts(createHosts(), upkeep, (hosts) => Promise.resolve([...hosts.facts.values()]))
  assert.is(facts.map(({ ha }) => ha).join(), 'armed,armed,armed')
})

test('a host is released although its fencing number is above that of the lease', async () => {
  const { connect, calls } = createHosts()
  const { failure } = await releaseHosts({ ...request, rendering: target, hosts: ['n3'], connect })
  assert.equal([failure, calls.filter((call) => call.startsWith('n3'))], [null, ['n3 take', 'n3 fence 42']])
})

test('without a majority, a procedure can wait and query, but cannot change a host', async () => {
  const hosts = createHosts()
  await withInspectedHosts(hosts, upkeep, async ({ commands, clock }) => {
    hosts.off.add('n2').add('n3')
    for (const ms of [30_000, 30_000]) await clock.sleep(ms)
    assert.is((await commands.query('n1', ['true'])).exit, 0)
    await assertRefused(commands.run('n1', ['reboot']), 'lease-lost', ['1 of 3'])
  })
  assert.not.ok(hosts.verbs.includes('task'))
})

test('a node that was left gets no further call of the lease, unless its state could not be removed', async () => {
  const hosts = createHosts()
  const ending = underLease(hosts, async ({ leaveNode, keepLease, clock }) => {
    await leaveNode('n1', () => clock.sleep(30_000).then(keepLease))
    await leaveNode('n2', () => Promise.reject(down))
  })
  await assertRefused(ending, 'host-unreachable')
  assert.equal(hosts.calls.slice(3), ['n2 renew', 'n3 renew', 'n2 drop', 'n3 drop'])
})

test('a wait applies the timeout factor, and renews the lease', async () => {
  const hosts = createHosts()
  await underLease(hosts, async (leased) => {
    const commands = { ...leased.commands, timeoutFactors: { lab: 2, hosts: { n2: 5 } } }
    const measure = async (names: readonly string[]) => {
      const start = hosts.clock.now()
      assert.is(await waitUntilClear({ ...leased, commands }, 'it', 60, () => Promise.resolve('busy'), names), 'busy')
      return (hosts.clock.now() - start) / 1000
    }
    assert.equal([await measure(['n1']), await measure([])], [120, 300])
  })
  assert.ok(hosts.calls.includes('n1 renew'))
})

test.run()
