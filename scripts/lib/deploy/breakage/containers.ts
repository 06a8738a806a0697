/** Finds the containers that worked before a run and no longer do, and warns of those that did not work before. */
import type { Probe } from '../../../../renderers/renderer.ts'
import { getOwn } from '../../../../renderers/shared/collections.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import type { Breakage } from '../../engine/outcome.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { readContainerLogs } from '../../engine/step/container-logs.ts'
import { createBundleLookup } from '../../engine/step/rollout-state.ts'
import { nullForFailure } from '../../failure.ts'
import { isContainerProbe, listFailingServices, type FailingServices } from '../../hosts/container-problems.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { hasProbeGivenUp, joinServiceProblems, listServiceProblems } from '../../hosts/probe-failure.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { findProbeFaults, listPartProbes, type PartProbe, type ProbeFault } from '../health/probes.ts'
import { describeUnchecked, findLastingFaults, settleSeconds, type Moment } from './comparison.ts'

function listContainerProbes(bundle: HostConfigBundle | null | undefined): readonly PartProbe[] {
  const hasApplications = bundle?.parts.some(({ application }) => application !== undefined) === true
  return hasApplications ? listPartProbes(bundle).filter(({ probe }) => isContainerProbe(probe)) : []
}

/** Also keeps the result for the run's rollback. */
export async function recordContainerBaseline(run: DeploymentRun, facts: LabFacts, host: string): Promise<void> {
  const probes = listContainerProbes(facts.get(host)?.manifest).map(({ probe }) => probe)
  const commands = probes.map((probe) => probe.run)
  const results = await runBatchedCommands(host, run.session, commands).catch(nullForFailure)
  if (results === null || probes.length === 0) return
  run.progress.failingServices = { ...run.progress.failingServices, [host]: listFailingServices(probes, results) }
}

/** Waits only while a container that worked is down, and at most as long as its own step would. */
export async function findBrokenContainers(moment: Moment, host: string): Promise<readonly Breakage[]> {
  const { run, state } = moment
  const target = state.target.hosts[host]
  if (target === undefined || target.leaves === true || isLeftOut(run, host)) return []

  const before = getOwn(run.progress.failingServices ?? {}, host) ?? {}
  const isCompared = ({ part }: PartProbe) => part === (moment.only?.part ?? part)
  const current = listContainerProbes(createBundleLookup(state)(target, host)).filter(isCompared)
  const isChanged = ({ part }: PartProbe) => state.confirmedParts.get(host)?.has(part) === true
  const expected = current.flatMap((each) => expectWhatWorked(each, before, isChanged(each)))

  const hopeless = new Set<Probe>()
  let remaining: readonly ProbeFault[] = []
  const faults = await findLastingFaults(moment, {
    awaited: `the containers on ${host} to be healthy`,
    host,
    subjects: expected,
    seconds: ({ probe }) => (hopeless.has(probe) ? 0 : Math.max(probe.withinSeconds, settleSeconds.usual)),
    async findFaults(failing) {
      // Both share one call.
      const [found, all] = await Promise.all([failing, current].map((some) => findProbeFaults(run.session, host, some)))
      remaining = all!
      for (const { probe, result } of found!) if (result && hasProbeGivenUp(probe, result)) hopeless.add(probe)
      return failing.map(({ probe }) => found!.find((fault) => fault.probe === probe) ?? null)
    },
  })
  if (expected.length === 0) remaining = await findProbeFaults(run.session, host, current)

  for (const fault of remaining.filter(({ part }) => faults.every((each) => each.part !== part)))
    warnAboutContainers(run, host, fault, 'was not healthy before this run, and still is not')
  if (moment.isDeployed) await recordLogs(run, host, faults)
  return faults.map((fault) => describeBrokenApplication(host, fault))
}

/** Without a baseline, as after a takeover, only the host knows which containers were failing before the step. */
function expectWhatWorked({ part, probe }: PartProbe, before: FailingServices, isChanged: boolean): PartProbe[] {
  const excused = getOwn(before, probe.subject ?? '')
  if (excused !== undefined) return [{ part, probe: { ...probe, excused } }]
  return isChanged ? [{ part, probe: { ...probe, ...probe.inOwnStep } }] : []
}

async function recordLogs(run: DeploymentRun, host: string, faults: readonly ProbeFault[]): Promise<void> {
  const sources = faults.flatMap(({ probe, state }) => (state === 'down' ? { host, probe } : []))
  const logs = await readContainerLogs(run, sources)
  const { notices } = run.progress
  if (logs.length > 0)
    run.progress.notices = { ...notices, containerLogs: [...(notices?.containerLogs ?? []), ...logs] }
}

function describeProblems({ probe, result, reason }: ProbeFault): string {
  const problems = result === undefined ? null : listServiceProblems(probe, result)
  return problems === null ? reason : joinServiceProblems(problems)
}

function describeBrokenApplication(host: string, fault: ProbeFault): Breakage {
  const { part, probe, state } = fault
  const subject = `${probe.subject} on ${host}`
  const breakage = { kind: 'probe', name: part, hosts: [host], state } as const
  if (state === 'unknown') return { ...breakage, ...describeUnchecked(subject, fault.reason) }

  const next = `check what ${probe.subject} needs from the changes, and correct or revert the commit; if it only needs longer to start, raise its healthyWithinSeconds`
  return { ...breakage, what: `${subject}: ${describeProblems(fault)}`, next }
}

function warnAboutContainers({ report }: DeploymentRun, host: string, fault: ProbeFault, state: string): void {
  if (fault.state !== 'down') return
  const detail = `${fault.probe.subject} on ${host} ${state}: ${describeProblems(fault)}; "quorate status" says what to do`
  report({ kind: 'warning', detail })
}

/** For a run that has nothing to do, and so starts no container. Asks each host with applications once. */
export async function warnAboutFailingContainers(run: DeploymentRun, facts: LabFacts): Promise<void> {
  const hosts = [...facts.values()].filter(({ host }) => isSelectedByOnly(run, host) && !isLeftOut(run, host))
  await mapConcurrently(hosts, async ({ host, manifest }) => {
    for (const fault of await findProbeFaults(run.session, host, listContainerProbes(manifest)))
      warnAboutContainers(run, host, fault, 'is deployed, but not healthy')
  })
}
