/** Begins a run: every host inspected, and where something is to be written, the lease taken, the fence raised, and what a killed run left brought to an end. */
import pLimit from 'p-limit'
import type { NewGuest, PerHost } from '../../../../renderers/renderer.ts'
import { FailureError, nothingChanged } from '../../failure.ts'
import { allOf } from '../all-of.ts'
import { driftOf } from '../state/assess.ts'
import { finishMoves } from '../cluster/finish-moves.ts'
import { withCopiedCertificates, withoutMember } from '../cluster/newcomer.ts'
import { eachOnce } from '../state/stores.ts'
import type { Facts } from '../state/facts.ts'
import { keepLease } from './lease/keep-lease.ts'
import { raiseFence, takeLease } from './lease/lease.ts'
import type { Holder } from '../host/client/lease.ts'
import { pending, finishKilledRun } from './after-failure/finish-killed-run.ts'
import { otherReleases } from './other-release.ts'
import { findRepositoryChanges } from './repositories.ts'
import type { DeployRequest } from '../request.ts'
import type { Begun, Run } from './run.ts'
import { atOnce, hostsToAsk, refuseUnfit, survey } from '../state/survey.ts'
import { lostGuests, withUnmade } from '../guests/unmade.ts'
import { backupsOf } from '../cluster/backups.ts'

/** What every host says before anybody holds the lease. Throws a FailureError where the run may not begin. */
export async function firstLook(run: Run): Promise<ReadonlyMap<string, Facts>> {
  const { apply, gone, report, target } = run
  const said = await look(run)
  const first = gone === undefined ? said : withoutMember(said, gone)
  const left = pending([...first.values()])
  if (!apply && left.length > 0)
    report({
      kind: 'waiting',
      detail: `an earlier run left ${left.join('; ')}: --apply finishes or reverts that first`,
    })
  for (const detail of [...first.values()].flatMap(({ waiting = [] }) => waiting)) report({ kind: 'waiting', detail })
  for (const { host, unavailable = [] } of apply ? [] : first.values()) {
    const names = unavailable.join(', ')
    const detail = `${host} lacks ${names}, which no source of its packages has: see "apt-get update" and /etc/apt there`
    if (names !== '') report({ kind: 'waiting', detail })
  }
  for (const { host, repository, files } of apply ? [] : findRepositoryChanges(first, run))
    report({
      kind: 'waiting',
      detail: `--apply switches ${host} to the ${repository} repositories: ${files.join(', ')}`,
    })
  const other = otherReleases(first.values(), target.hosts)
  if (other !== null) report({ kind: 'waiting', detail: other })
  const [held] = [...first.values()].flatMap((facts) => facts.lease ?? [])
  if (!apply && held !== undefined)
    report({
      kind: 'waiting',
      detail: `${held.owner} is deploying (${held.run}): until that run is over --apply does not begin, and what is planned here may change`,
    })
  return first
}

/** Makes the hosts this run's own. Throws a FailureError where it may not begin; what it took until then it has given back. */
export async function start(run: Run): Promise<Begun> {
  const { session, clock, report, progress, leaseSeconds: seconds = 60 } = run
  const hosts = hostsOf(run)
  const holder: Holder = { owner: run.owner, run: run.run, token: run.token, seconds }
  const nodes = Object.values(run.target.hosts)
    .filter(({ kind }) => kind === 'node')
    .map(({ host }) => host)
  const { held, fence } = await lease(run, nodes.length > 0 ? nodes : hosts, holder)
  const { keep, release } = keepLease(session, clock, held, nodes.length, holder)
  try {
    session.setFence(fence)
    const limit = pLimit(atOnce)
    const raise = (host: string) => raiseFence(session, host, fence, holder)
    const there = hosts.filter((host) => progress.facts.get(host)?.unmade !== true)
    await allOf(there, (host) => limit(raise, host))
    report({ kind: 'lease', hosts: held, fence, seconds })
    // Until the fence was raised somebody else may have been at work: whatever was seen before that is not to be built on.
    const fresh = await look(run, 'again')
    refuseBusy(fresh)
    const begun = { ...run, facts: fresh, look: () => look(run, 'again'), keepLease: keep, release, raiseFence: raise }
    const left = await finishKilledRun(run, [...fresh.values()])
    const moved = await finishMoves(begun, [...fresh.values()])
    return left || moved ? { ...begun, facts: await look(run) } : begun
  } catch (error) {
    await release()
    throw error
  }
}

/** An update whose run was killed may restart a daemon at any moment. */
function refuseBusy(facts: ReadonlyMap<string, Facts>): void {
  const host = [...facts.values()].find(({ isBusy }) => isBusy)?.host
  if (host === undefined) return
  const what = `an update, a migration or a backup of an earlier run is still at work on ${host}`
  const next = 'deploy again once it is over: /var/lib/quorate/task/log there says how far it is'
  throw new FailureError({ code: 'host-busy', what, where: host, now: nothingChanged, next }, 5)
}

function hostsOf({ target, without, holding }: DeployRequest): readonly string[] {
  return hostsToAsk(target, holding).filter((host) => !without.includes(host))
}

/** `again`: a look that is told of only where it finds something else than the one before. */
async function look(run: Run, again: 'again' | null = null): Promise<ReadonlyMap<string, Facts>> {
  const { session, target, without, formerWays: former = {}, progress, report } = run
  const all = await survey(session, target, hostsOf(run))
  const asked = { target, without, former }
  const seen = withUnmade(all, { ...asked, backups: await backupsOfLost(run, all.facts, lostGuests(all, asked)) })
  const count = (facts: ReadonlyMap<string, Facts>) => eachOnce(facts, driftOf(facts)).length
  const drifted = count(seen.facts)
  const isNews = seen.away.size > 0 || drifted !== count(progress.facts)
  progress.facts = seen.facts
  if (again === null || isNews)
    report({ kind: 'inspected', hosts: [...seen.facts.keys()], away: [...seen.away.keys()], drifted })
  const facts = withCopiedCertificates(seen.facts, run.replacing ?? run.gone)
  refuseUnfit({ ...seen, facts }, target, without)
  return facts
}

/** Every node is asked, because a guest may have been backed up on another node's own storage. */
function backupsOfLost({ session, target }: Run, facts: ReadonlyMap<string, Facts>, lost: PerHost<NewGuest>) {
  const nodes = [...facts.keys()].filter((host) => target.hosts[host]?.kind === 'node')
  return backupsOf(
    session,
    nodes,
    Object.values(lost).map(({ vmid }) => String(vmid)),
  )
}

async function lease({ session, clock, report }: Run, nodes: readonly string[], holder: Holder) {
  for (;;) {
    const answer = await takeLease(session, nodes, holder)
    if (answer.kind === 'held') return { held: answer.hosts, fence: answer.fence }
    const { host, seconds } = answer
    report({ kind: 'waiting', detail: `a killed run's timer on ${host} fires within ${seconds} s` })
    await clock.sleep((seconds + 3) * 1000)
  }
}
