/** Applies Ceph's gate to a deployment. The cluster decides which nodes are members, whatever the lab says. */
import pLimit from 'p-limit'
import { nothingChangedMessage } from '../failure.ts'
import { mergeSameHostStepsInWave, type MergedStep } from '../rollout/steps/merge-steps.ts'
import { compareCephWithLab, findDeclaredCephCluster, listCephCandidates } from '../proxmox/ceph/lab-file.ts'
import { findCephObstacles, type CephAcceptance } from '../proxmox/ceph/may-stop.ts'
import { readCephCluster, type CephReading } from '../proxmox/ceph/read-cluster.ts'
import { cephRefusal, cephReturnSeconds, createCephStepGuard, type CephStepGuard } from '../proxmox/ceph/step-guard.ts'
import { findCephFootprint, findCephNodesTouchedByStep } from '../proxmox/ceph/touched-nodes.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { readHostCommits } from '../hosts/state/host-commits.ts'
import { refuseIfStopped } from '../hosts/stop.ts'
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import type { RolloutState } from './step/rollout-state.ts'
import { listLeftOutHosts } from './left-out.ts'
import { reportWarningsOnce, type DeploymentRun, type LockedRun } from './run.ts'

/** How long a step waits for Ceph to recover from an earlier one. Proxmox VE's own rolling restart waits as long. */
const recoverySeconds = 600
/** How long the first step waits. Ceph agreed shortly before, so only a brief disturbance is worth waiting for. */
const firstStepSeconds = 45

/**
 * Runs before the first step. Warns if the lab describes Ceph wrongly, and throws a FailureError (exit 4) if Ceph cannot
 * spare the nodes of one of the steps.
 */
export async function refuseStepsThatCephCannotSpare(run: DeploymentRun, state: RolloutState): Promise<void> {
  const nodes = listCephCandidates(run.target, state.facts)
  const reading = await readCephCluster(run.session, nodes)
  run.progress.ceph = reading
  if (nodes.some(({ host }) => state.facts.has(host))) reportDifferencesFromLab(run, reading)
  if (reading.kind === 'none') return
  run.progress.isRollback = await isDeliberateRollback(run, state.facts)
  const touchedNodes = createTouchedNodeFinder(run, state, reading)
  const sets = state.rollout.waves.flatMap(mergeSameHostStepsInWave).map(touchedNodes)
  for (const touched of new Map(sets.filter(({ length }) => length > 0).map((set) => [set.join(), set])).values()) {
    const obstacles = await findCephObstacles(run.session, reading, touched, acceptance(run))
    if (obstacles.length === 0) continue
    const refusal = cephRefusal(touched, obstacles, nothingChangedMessage)
    if (!run.progress.isRollback) throw refusal
    reportWarningsOnce(run, [`${refusal.failure.what}. The run continues because it is a rollback`])
  }
}

/** Whether --at names a commit that precedes a deployed one. An unknown commit proves too little to lift this gate. */
async function isDeliberateRollback({ checkout, mayRollBack }: DeploymentRun, facts: LabFacts): Promise<boolean> {
  if (checkout === undefined || mayRollBack !== 'all') return false

  const commits = readHostCommits(facts.values(), checkout)
  const relations = [...facts.keys()].map((host) => commits.relationTo(host))
  const ref = checkout.unfinished ?? checkout.deployed
  if (ref !== null) relations.push(checkout.relate(ref))
  return (await Promise.all(relations)).includes('ahead')
}

export type CephStepScheduler = (
  step: MergedStep,
  execute: (guard?: CephStepGuard) => Promise<boolean>,
) => Promise<boolean>

/**
 * Runs the steps that touch Ceph one at a time, because Ceph's answer does not cover a node that another step is about
 * to interrupt. `execute` returns whether the step was confirmed.
 */
export function createCephStepScheduler(run: LockedRun, state: RolloutState): CephStepScheduler {
  const reading = run.progress.ceph
  if (reading === undefined || reading.kind === 'none') return (_, execute) => execute()
  const touchedNodes = createTouchedNodeFinder(run, state, reading)
  const lost = listLeftOutHosts(run)
  const context = { ...run, ...acceptance(run), nodes: listCephCandidates(run.target, state.facts), lost }
  const isRollback = state.rollbackSources !== null || run.progress.isRollback === true
  const oneAtATime = pLimit(1)
  let isFirst = true
  return (step, execute) => {
    const nodes = touchedNodes(step)
    if (nodes.length === 0) return execute()
    const onPoll = async () => {
      refuseIfStopped(run, `step ${step.id}`)
      await run.keepLease()
    }
    return oneAtATime(async () => {
      const waitSeconds = (isFirst ? firstStepSeconds : recoverySeconds) * timeoutFactor(run.session)
      isFirst = false
      const guard = createCephStepGuard({ ...context, onPoll }, nodes, isRollback ? null : waitSeconds)
      if (!isRollback) return execute(guard)
      // A rollback is neither refused nor undone. It only gives Ceph time to return before the next node's step.
      await guard.assertMayStart()
      const isConfirmed = await execute()
      const fault = isConfirmed
        ? await guard.waitUntilRecovered(run.clock.now() + cephReturnSeconds * 1000 * timeoutFactor(run.session))
        : null
      if (fault !== null) run.report({ kind: 'warning', detail: `${fault}. The rollback continues` })
      return isConfirmed
    })
  }
}

function createTouchedNodeFinder(run: DeploymentRun, state: RolloutState, reading: CephReading) {
  const footprint = findCephFootprint(reading, listCephCandidates(run.target, state.facts), run.target)
  return (step: MergedStep) =>
    findCephNodesTouchedByStep(step, footprint, { target: state.target, renderers: run.renderers })
}

function acceptance({ acceptOutage, acceptCephCheck = [], target }: DeploymentRun): CephAcceptance {
  const declared = findDeclaredCephCluster(target)?.acceptedChecks ?? []
  return { acceptOutage, acceptedChecks: [...acceptCephCheck, ...declared] }
}

function reportDifferencesFromLab(run: DeploymentRun, reading: CephReading): void {
  const { warnings, snippets } = compareCephWithLab(reading, run.target)
  reportWarningsOnce(run, warnings)
  const { progress } = run
  const others = (progress.notices?.snippets ?? []).filter(({ file }) => !snippets.some((each) => each.file === file))
  if (snippets.length > 0) progress.notices = { ...progress.notices, snippets: [...others, ...snippets] }
}
