/** Finds what is deployed but does not work, for `status` and `drift`. Changes nothing. */
import { listStorageServers } from '../../../deploy/health/storages.ts'
import type { Renderer } from '../../../../../renderers/renderer.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import { timeoutFactor } from '../../../bundle/timeout-factors.ts'
import { isFaultAccepted } from '../../../definition/accepted-faults.ts'
import { findMaintenance, listHostsDownForMaintenance } from '../../../hosts/open-work/list.ts'
import { doublingPauses, pollUntil } from '../../../hosts/poll-until.ts'
import type { LabFacts } from '../../../hosts/state/facts.ts'
import type { LabInspection } from '../../../hosts/state/survey.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { findStoppedGuests, type InspectionWithStoppedGuests } from '../../../proxmox/guests/stopped-guests.ts'
import { listEndpointChecks, listHostChecks, type Check, type FailedCheck } from './checks.ts'
import { describeFaults, type Fault } from './describe-faults.ts'
import { runChecks, type CheckContext } from './run-checks.ts'

export interface FaultSearch extends CheckContext {
  readonly inspection: InspectionWithStoppedGuests
  readonly renderers: readonly Renderer[]
  /** Null for the whole lab. */
  readonly selected: readonly string[] | null
  /** Whether a check gets as much time to recover as in a deployment, instead of a moment. */
  readonly isPatient: boolean
  /** Called at most once, and only if a check has failed for which the nodes may know a reason. */
  readonly inspectNodes: () => Promise<LabInspection>
}

/** The hosts that the administrator has taken down. */
interface Absences {
  readonly inMaintenance: readonly string[]
  readonly stopped: readonly string[]
}

/** How long a check may fail before it counts. Nothing waits while all checks pass. */
const graceSeconds = { moment: 3, patient: 15, sinceBoot: 60 }

export interface FaultReport {
  readonly faults: readonly Fault[]
  /** Includes the containers whose faults are accepted. */
  readonly failed: readonly FailedCheck[]
}

export async function findFaults(search: FaultSearch): Promise<FaultReport> {
  const checks = listChecks(search)
  const byHost = [...Map.groupBy(checks, ({ host }) => host)]
  const first = (await mapConcurrently(byHost, ([host, own]) => runChecks(search, host, own, []))).flat()
  const isAccepted = ({ check }: FailedCheck) => isFaultAccepted(search.rendering, check)
  const { accepted = [], other = [] } = Object.groupBy(first, (each) => (isAccepted(each) ? 'accepted' : 'other'))

  const unexplained = Map.groupBy(await omitExplainedFailures(search, other), ({ check }) => check.host)
  const lasting = await mapConcurrently([...unexplained], ([host, failed]) => awaitRecovery(search, host, failed))
  const faults = describeFaults(lasting.flat(), checks, search.inspection.stopped)
  return { faults, failed: [...lasting.flat(), ...accepted] }
}

function listChecks({ rendering, inspection, renderers, selected }: FaultSearch): readonly Check[] {
  const { facts, unreachable, stopped } = inspection
  const manifests = [...facts.values()].flatMap(({ host, manifest }) =>
    manifest === null ? [] : { ...manifest, host },
  )
  const all = [
    ...manifests.flatMap((manifest) => listHostChecks(manifest, renderers)),
    ...listEndpointChecks(rendering),
  ]

  const isReported = (host: string) => selected?.includes(host) !== false
  // The report names a host that does not answer, so the probes with which the others miss it would add nothing.
  const lacksPeer = (check: Check) => listPeers(check).some((peer) => unreachable.has(peer) && isReported(peer))
  const absences = { inMaintenance: listHostsInMaintenance(facts, rendering), stopped: [...stopped.keys()] }
  // The state of an application is reported either way.
  const isWanted = (check: Check) => check.kind === 'container' || !isFaultAccepted(rendering, check)
  return all
    .filter((check) => isReported(check.host) && isWanted(check))
    .filter((check) => !lacksPeer(check) && !isExplained(check, absences, rendering))
}

/** The inspection lacks the guests without managed files, and with --host it may lack the nodes. */
async function omitExplainedFailures(search: FaultSearch, failed: readonly FailedCheck[]) {
  const { session, rendering, inspection, selected } = search
  const guests = failed.flatMap(({ check }) => ('endpoint' in check ? [check.host] : listPeers(check)))
  const uninspected = guests.filter((name) => rendering.hosts[name]?.kind === 'guest' && !inspection.facts.has(name))
  const lacksNodes =
    selected !== null && failed.some(({ check }) => check.kind !== 'unit' && check.kind !== 'container')
  if (uninspected.length === 0 && !lacksNodes) return failed

  const nodes = lacksNodes ? await search.inspectNodes() : inspection
  const { stopped } = await findStoppedGuests(session, rendering, { ...nodes, unreachable: new Map() }, uninspected)
  const absences = { inMaintenance: listHostsInMaintenance(nodes.facts, rendering), stopped: [...stopped.keys()] }
  return failed.filter(({ check }) => !isExplained(check, absences, rendering))
}

function listHostsInMaintenance(facts: LabFacts, rendering: LabRendering): readonly string[] {
  const record = findMaintenance(facts, rendering.hosts)
  return record === undefined ? [] : listHostsDownForMaintenance(record, facts, rendering)
}

/**
 * A stopped guest does not explain a backend or a storage that it leaves without a server. It may have crashed, and
 * unlike a maintenance it has no record.
 */
function isExplained(check: Check, { inMaintenance, stopped }: Absences, rendering: LabRendering): boolean {
  const absent = [...inMaintenance, ...stopped]
  if ([check.host, ...listPeers(check)].some((host) => absent.includes(host))) return true

  const servers = listServers(check, rendering)
  return servers.length > 0 && servers.every((host) => inMaintenance.includes(host))
}

function listPeers(check: Check): readonly string[] {
  return 'probe' in check ? (check.probe.peers ?? []) : []
}

function listServers(check: Check, rendering: LabRendering): readonly string[] {
  if (check.kind === 'backend') return Object.keys(check.backend.servers)
  return check.kind === 'storage' ? listStorageServers(rendering, check.name) : []
}

/** Repeats only the checks that still fail, and returns those that have not recovered in time. */
async function awaitRecovery(search: FaultSearch, host: string, first: readonly FailedCheck[]) {
  const { session, clock } = search
  const start = clock.now()
  const findDeadline = (failed: readonly FailedCheck[]) => {
    const seconds = failed.filter(canRecover).map(({ check }) => findGraceSeconds(search, check))
    return start + Math.max(...seconds) * 1000 * timeoutFactor(session, host)
  }

  let failed = first
  if (!failed.some(canRecover)) return failed
  await clock.sleep(1000)
  return await pollUntil(clock, {
    awaited: `the checks that fail on ${host} to recover`,
    async poll() {
      const checks = failed.filter(canRecover).map(({ check }) => check)
      failed = [...(await runChecks(search, host, checks, failed)), ...failed.filter((each) => !canRecover(each))]
      return failed
    },
    isDone: (result) => !result.some(canRecover),
    deadline: findDeadline,
    pauseMs: doublingPauses(2000, 5000),
  })
}

function canRecover({ isFinal }: FailedCheck): boolean {
  return isFinal !== true
}

function findGraceSeconds({ isPatient, inspection }: FaultSearch, check: Check): number {
  if (!isPatient) return graceSeconds.moment
  const uptime = inspection.facts.get(check.host)?.clock.uptimeSeconds ?? Infinity
  const { withinSeconds = 0, pausesSeconds = 0 } = 'probe' in check ? check.probe : {}
  const bootSeconds = Math.max(graceSeconds.sinceBoot, check.kind === 'container' ? check.health.withinSeconds : 0)
  return Math.max(graceSeconds.patient, bootSeconds - uptime, withinSeconds, pausesSeconds)
}
