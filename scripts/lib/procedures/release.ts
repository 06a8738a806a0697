/**
 * Releases hosts from management. Removes quorate's state, while the deployed files and services remain as they are.
 */
import { refuseIfPreflightCheckFails } from '../deploy/preflight.ts'
import type { OwnershipRequest } from '../deploy/refusals/outdated-checkout.ts'
import { isNewer } from '../bundle/revisions/checkout.ts'
import { readHostCommits } from '../hosts/state/host-commits.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { asFailure, refused, reworded, type FailureError, type ExitCode, type Failure } from '../failure.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { HostFacts, LabFacts } from '../hosts/state/facts.ts'
import { refuseIfStopped } from '../hosts/stop.ts'
import type { Session } from '../hosts/session.ts'
import { findStuckRollbackProblem, describeKilledRunLeftovers } from '../hosts/state/unfinished-steps.ts'
import { inspectHostsConcurrently } from '../hosts/state/survey.ts'
import { adviseToStart, findStoppedGuests, type InspectionWithStoppedGuests } from '../proxmox/guests/stopped-guests.ts'
import { previewHostStateRemoval, removeQuorateStateFromHost } from '../hosts/client/host-state.ts'
import { refuseOtherGuestNames } from '../bundle/select-hosts.ts'
import { mergeSshRoutes } from '../ssh/routes.ts'
import { adviseOnDownHosts, listOpenWork, type OpenWork } from '../hosts/open-work/list.ts'
import { refuseOpenWork } from '../hosts/open-work/rules.ts'
import { withHosts, type HostAccess, type Hosts } from '../hosts/hosts.ts'
import { withLease, type LeaseOptions, type LeaseRequest } from '../hosts/lease/with-lease.ts'
import { majorityCount } from '../hosts/lease/majority.ts'
import { unique, filterValues } from '../../../renderers/shared/collections.ts'

export interface ReleaseRequest
  extends Pick<OwnershipRequest, 'checkout'>, Omit<LeaseRequest, 'target'>, Omit<HostAccess, 'token'> {
  readonly rendering: LabRendering
  /** At least one host of the rendering. */
  readonly hosts: readonly string[]
  /** If false, only reports what would be done and writes nothing on any host. */
  readonly apply: boolean
}

/** The result for one requested host. */
export interface ReleasedHost {
  /**
   * held: the host still has quorate's state. released: the state was removed. nothing: it had no state. unknown: it
   * did not respond to the release.
   */
  readonly outcome: 'held' | 'released' | 'nothing' | 'unknown'
  /** The deployed files, which remain unchanged. */
  readonly files: readonly string[]
  /**
   * Files that are kept because they are the only copy. `was` is the original path, or null for a key that was
   * generated on the host.
   */
  readonly kept: readonly { readonly path: string; readonly was: string | null }[]
}

export interface ReleaseOutcome {
  readonly hosts: Readonly<Record<string, ReleasedHost>>
  /** Null on success. */
  readonly failure: Failure | null
  readonly exit: ExitCode
}

/**
 * Releases the hosts one at a time. Throws a FailureError before writing anything:
 * - exit 5 if another run is active, or a killed run is unfinished
 * - exit 4 if a host is unreachable or has a record that another command needs, or too few nodes would still know the
 *   latest fencing number
 */
export async function releaseHosts(request: ReleaseRequest): Promise<ReleaseOutcome> {
  const { rendering, apply } = request
  refuseOtherGuestNames(rendering, request.hosts, 'quorate release')
  return await withHosts(mergeSshRoutes(rendering, {}), request, async (hosts) => {
    const plan = await planRelease(hosts.session, request)
    if (!apply || plan.managedHosts.length === 0)
      return { hosts: Object.fromEntries(plan.previews), failure: null, exit: 0 }
    return await releaseUnderLease(hosts, request, plan)
  })
}

interface ReleasePlan {
  readonly facts: LabFacts
  /** Nodes that have no quorate state and must have none afterwards. */
  readonly statelessNodes: readonly string[]
  readonly managedHosts: readonly string[]
  readonly previews: ReadonlyMap<string, ReleasedHost>
}

/** `unleased` is the plan from before the lease, if this run holds the lease now. */
async function planRelease(session: Session, request: ReleaseRequest, unleased?: ReleasePlan): Promise<ReleasePlan> {
  const { rendering } = request
  const nodes = Object.keys(filterValues(rendering.hosts, ({ kind }) => kind === 'node'))
  const hosts = unique(request.hosts).toSorted((a, b) => Number(nodes.includes(a)) - Number(nodes.includes(b)))
  const found = await inspectHostsConcurrently(session, { ...rendering, hosts: {} }, unique([...hosts, ...nodes]))
  const inspection = await findStoppedGuests(session, rendering, found)
  const { facts } = inspection
  const openWork = listOpenWork(facts, rendering)
  refuseUnreachable(hosts, inspection, openWork)
  refuseUnfinished([...facts.values()].map((fact) => (unleased === undefined ? fact : { ...fact, lease: null })))
  const released = [...facts.values()].filter(({ host }) => hosts.includes(host))
  await refuseHostsOfOthers(request, released)
  refuseOpenWork(openWork, { command: 'release', apply: request.apply, hosts })
  const statelessNodes = nodes.filter((node) => facts.get(node)?.fence === 0)
  const preview = async (host: string): Promise<[string, ReleasedHost]> => {
    // This run's own lease does not count as state.
    const earlier = statelessNodes.includes(host) ? unleased?.previews.get(host) : undefined
    if (earlier !== undefined) return [host, earlier]
    const { hasState, kept } = await previewHostStateRemoval(session, host)
    const files = (facts.get(host)?.managed ?? []).map(({ path }) => path)
    return [host, { outcome: hasState ? 'held' : 'nothing', files, kept }]
  }
  const previews = new Map(await mapConcurrently(hosts, preview))
  refuseFenceLoss(nodes, statelessNodes, hosts)
  const managedHosts = hosts.filter((host) => previews.get(host)?.outcome === 'held')
  return { facts, statelessNodes, managedHosts, previews }
}

/**
 * Refuses what `deploy` refuses. But a host at a commit of this checkout does not belong to another lab, whatever the
 * lab's name was then. That allows a renamed lab to release its hosts and adopt them again.
 */
async function refuseHostsOfOthers(request: ReleaseRequest, released: readonly HostFacts[]): Promise<void> {
  const { checkout, rendering, report = () => {} } = request
  const commits = readHostCommits(released, checkout)
  const facts = new Map<string, HostFacts>()
  for (const fact of released) {
    const relation = await commits.relationTo(fact.host)
    // A lab without a repository records no commits.
    const isOwn = relation === null ? checkout === undefined : !isNewer(relation)
    if (!isOwn) facts.set(fact.host, fact)
  }

  const ownership = { ...request, target: rendering, report }
  const pullAdvice = 'run "git pull" and try again'
  try {
    await refuseIfPreflightCheckFails('ownership', { request: ownership, command: null, facts, pullAdvice })
  } catch (thrown) {
    const error = asFailure(thrown)
    // The usual advice is to release the hosts.
    const next = `if that is the old name of this lab, put it back in lab.yaml until the hosts are released; otherwise, correct the hosts' addresses`
    throw error.failure.code === 'foreign-lab' ? reworded(error, { next }) : error
  }
}

async function releaseUnderLease(
  hosts: Hosts,
  request: ReleaseRequest,
  unleased: ReleasePlan,
): Promise<ReleaseOutcome> {
  const run = { ...request, ...hosts, target: request.rendering }
  let results = new Map(unleased.previews)
  let hasLease = false
  const options: LeaseOptions<ReleasePlan> = {
    known: unleased.facts,
    inspect() {
      hasLease = true
      return planRelease(hosts.session, request, unleased)
    },
    ifTimerPending: (host, seconds) =>
      unfinishedStepError(`the rollback timer on ${host} may still roll back a step in ${seconds} s`, host),
    // The inspection knows a node without state by its fencing number.
    fence: [],
    toleratesNoMajority: true,
  }
  try {
    await withLease(run, options, async (leased, { statelessNodes, managedHosts, previews }) => {
      results = new Map(previews)
      // Taking the lease created a state folder on nodes that had none.
      const touched = statelessNodes.filter((node) => leased.leasedNodes.includes(node))
      for (const host of new Set([...managedHosts, ...touched])) {
        if (managedHosts.includes(host)) refuseIfStopped(run, host, `${host} was not released`)
        await leased.keepLease()
        await leased.raiseFence(host)
        const before = results.get(host)
        if (before !== undefined) results.set(host, { ...before, outcome: 'unknown' })
        await leased.leaveNode(host, () => removeQuorateStateFromHost(leased.session, host))
        if (before !== undefined) results.set(host, { ...before, outcome: 'released' })
      }
    })
    return { hosts: Object.fromEntries(results), failure: null, exit: 0 }
  } catch (error) {
    if (!hasLease) throw error
    const { failure, exit } = asFailure(error)
    return { hosts: Object.fromEntries(results), failure, exit }
  }
}

/** quorate's state cannot be removed from a stopped guest either. */
function refuseUnreachable(
  hosts: readonly string[],
  { unreachable, stopped }: InspectionWithStoppedGuests,
  openWork: readonly OpenWork[],
): void {
  const reasons = hosts.flatMap((host) => (stopped.has(host) ? `${host} is stopped` : (unreachable.get(host) ?? [])))
  if (reasons.length === 0) return
  const lost = hosts.filter((host) => unreachable.has(host))
  const remedies = adviseOnDownHosts(openWork, lost)
  const remedy = unique(lost.map((host) => remedies.get(host) ?? 'bring the host back online')).join('; ')
  const lostAdvice = `${remedy}; if it is permanently lost, remove it from the lab without releasing it, and deploy with --without ${lost.join(' ')}`
  const starts = [...stopped].map(([name, guest]) => adviseToStart(name, guest))
  const advice = starts.map((start) => `${start}, or remove it from the lab without releasing it`)
  if (lost.length > 0) advice.push(lostAdvice)
  throw refused('host-unreachable', 'inspect', { what: reasons.join('; '), next: advice.join('; ') })
}

function refuseUnfinished(facts: readonly HostFacts[]): void {
  const pending = facts.filter((fact) => describeKilledRunLeftovers([fact]).length > 0)
  const where = pending.map(({ host }) => host).join(', ')
  const isStuck = pending.some((fact) => findStuckRollbackProblem(fact) !== null)
  if (pending.length > 0) throw unfinishedStepError(describeKilledRunLeftovers(pending).join('; '), where, isStuck)
  const leased = facts.find(({ lease }) => lease !== null)
  if (leased?.lease === undefined || leased.lease === null) return
  const { owner, run, leftSeconds } = leased.lease
  const what = `${owner} is deploying and holds the lock on ${leased.host} (${run}) for another ${leftSeconds} s`
  throw refused('lease-held', leased.host, { what, next: 'wait for that run to finish and run again', exit: 5 })
}

function unfinishedStepError(what: string, where: string, isStuck = false): FailureError {
  const next = isStuck
    ? 'run "quorate deploy --apply" with the last commit that worked, which ends the rollback or says what to repair; then run again'
    : 'wait for the active run to finish; if it was killed, "quorate deploy --apply" finishes or rolls back its work'
  return refused('step-pending', where, { what: `a step is unfinished: ${what}`, next, exit: 5 })
}

/**
 * Each run takes a fencing number higher than any that the nodes know, and hosts refuse runs with a lower one. A run
 * needs a majority of the nodes, so every majority must include a node that knows the latest number. Releasing all
 * nodes at once is safe, because no node is left that could refuse a run.
 */
function refuseFenceLoss(nodes: readonly string[], statelessNodes: readonly string[], hosts: readonly string[]): void {
  const releasedNodes = nodes.filter((node) => hosts.includes(node) || statelessNodes.includes(node))
  if (!hosts.some((host) => nodes.includes(host))) return
  if (releasedNodes.length < majorityCount(nodes.length) || releasedNodes.length === nodes.length) return
  const remaining = nodes.filter((node) => !releasedNodes.includes(node))
  throw refused('lease-no-majority', hosts.join(', '), {
    what: `without ${releasedNodes.join(', ')}, only ${remaining.length} of ${nodes.length} nodes would know which run was the latest, and a new run could start without contacting ${remaining.join(' or ')}`,
    next: `first remove previously released nodes from the lab, or release all nodes at once: quorate release ${nodes.join(' ')} --apply`,
  })
}
