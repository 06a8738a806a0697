import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { AgreementCheck, Probe } from '../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../../scripts/lib/bundle/rendering.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { buildMidRolloutHostBundle } from '../../../scripts/lib/hosts/state/mid-rollout.ts'
import { rebuildDeployedState } from '../../../scripts/lib/hosts/state/deployed-rendering.ts'
import { renderSshAccessLab, oldN1Address, newN1Address } from '../../deployment/labs/ssh-access-lab.ts'

const bundle = (addresses: readonly string[]) => {
  const found = renderSshAccessLab({ addresses }).hosts['n1']
  if (found === undefined) throw new Error('the lab has no n1')
  return found
}

test("a host's manifest keeps its old SSH addresses until its last step is done", () => {
  const [before, after] = [bundle([oldN1Address]), bundle([oldN1Address, newN1Address])]
  const changed = new Set(['custom.sshd', 'interfaces'])
  const addresses = (done: readonly string[], was: typeof before | null = before) =>
    buildMidRolloutHostBundle(was, after, changed, new Set(done)).way.addresses
  assert.equal(addresses([]), [oldN1Address])
  assert.equal(addresses(['custom.sshd']), [oldN1Address])
  assert.equal(addresses(['custom.sshd', 'interfaces']), [oldN1Address, newN1Address])
  assert.equal(addresses([], null), [oldN1Address, newN1Address])
})

test("a manifest lists a service's settings only once a part of that service is deployed", () => {
  const after = bundle([oldN1Address])
  const changed = new Set(after.parts.map(({ id }) => id))
  const services = (done: readonly string[]) =>
    Object.keys(buildMidRolloutHostBundle(null, after, changed, new Set(done)).services).toSorted()
  assert.equal(services(['custom.sshd']), ['custom'])
  assert.equal(services(['custom.sshd', 'interfaces']), ['custom', 'interfaces'])
})

test("once a member's step is done, its manifest drops the probes that the step removed", () => {
  const answers = (ip: string): Probe => ({ title: ip, run: ['dig', `@${ip}`], exit: [0], withinSeconds: 0 })
  const active: Probe = { title: 'active', run: ['systemctl', 'is-active', 'dnsmasq'], exit: [0], withinSeconds: 0 }
  const withNames = (ip: string): HostConfigBundle => {
    const members = ['n1', 'n2'].map((host) => {
      return { id: `dnsmasq@${host}`, host, votes: 1, needs: [], provides: [], up: [active, answers(ip)] }
    })
    const agree: AgreementCheck[] = [{ title: ip, run: ['ip', 'addr'], pick: ip, across: 'one' }]
    return { ...bundle([ip]), groups: [{ id: 'dnsmasq', kind: 'pool', minimum: 1, soakSeconds: 0, members, agree }] }
  }
  const groupAfter = (done: readonly string[]) =>
    buildMidRolloutHostBundle(
      withNames(oldN1Address),
      withNames(newN1Address),
      new Set(['dnsmasq', 'time']),
      new Set(done),
    ).groups[0]
  const asked = (done: readonly string[]) => groupAfter(done)?.members.map(({ up }) => up.map(({ title }) => title))
  assert.equal(asked(['time']), [
    ['active', oldN1Address],
    ['active', oldN1Address],
  ])
  assert.equal(asked(['dnsmasq']), [['active'], ['active', oldN1Address]])
  assert.equal(
    [['time'], ['dnsmasq']].map((done) => groupAfter(done)?.agree[0]?.title),
    [oldN1Address, newN1Address],
  )
})

test('a member that has left its group is dropped from the manifest, even if its host has more steps', () => {
  const withRouters = (names: readonly string[]): HostConfigBundle => {
    const groups = names.map((name) => {
      const members = ['n1', 'n2'].map((host) => {
        return { id: `keepalived.${name}@${host}`, host, votes: 1, needs: [], provides: [], up: [] }
      })
      return { id: `keepalived.${name}`, kind: 'pool' as const, minimum: 1, soakSeconds: 0, members, agree: [] }
    })
    return { ...bundle([oldN1Address]), groups }
  }
  const membersAfter = (done: readonly string[]) =>
    buildMidRolloutHostBundle(
      withRouters(['web', 'wiki']),
      withRouters(['web']),
      new Set(['keepalived', 'time']),
      new Set(done),
    ).groups.map(({ members }) => members.map(({ host }) => host))
  assert.equal(membersAfter(['time']), [
    ['n1', 'n2'],
    ['n1', 'n2'],
  ])
  assert.equal(membersAfter(['keepalived']), [['n1', 'n2'], ['n2']])
})

test('if the lab was renamed, the advice is one release command for all its hosts', () => {
  const facts = ['n1', 'n2'].map(
    (host) => ({ host, manifest: { format: 1, host, lab: 'old' } }) as unknown as HostFacts,
  )
  try {
    rebuildDeployedState('renamed', facts)
    assert.unreachable()
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    assertFailure(error.failure, 'foreign-lab', ['n1, n2', '"old"', '"renamed"'])
    assert.match(error.failure.next, 'quorate release n1 n2 --apply, then quorate deploy')
  }
})

test.run()
