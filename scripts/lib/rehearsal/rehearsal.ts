/**
 * Runs a rehearsal: deploys the base revision to fresh machines, then rolls out the change while monitoring everything
 * that users or quorums depend on.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { FailureError, reworded } from '../failure.ts'
import { testPowerLossNodeByNode } from './inject-fault.ts'
import { buildRehearsalReport } from './build-report.ts'
import type { RehearsalReport } from './report.ts'
import type { RehearsalRequest, RehearsalProgressListener } from './request.ts'
import { rehearseRolloutOncePerFault, type RolloutAttempt } from './attempts.ts'
import { addOverloadCaveat, startCpuLoadMonitor } from './sampling/cpu-load.ts'
import { startRehearsalSampler } from './sampling/samplers.ts'
import { deployRehearsalBaseline, createRehearsalContext, bootCachedBase } from './rehearsal-context.ts'

/** How long monitoring runs before the rollout starts. */
const warmUpMs = 3000

/**
 * Must run in private network, mount and PID namespaces. Throws a FailureError if the rehearsal hosts cannot be created
 * or the base revision cannot be deployed.
 */
export async function runRehearsal(
  request: RehearsalRequest,
  onProgress: RehearsalProgressListener,
): Promise<RehearsalReport> {
  const { topology, before } = request
  const started = performance.now()
  const secondsSince = (time: number) => Math.round((performance.now() - time) / 100) / 10
  const context = await createRehearsalContext(request, onProgress)
  const { twin, nodes, reportStage } = context
  const load = startCpuLoadMonitor()
  try {
    reportStage(`booting ${nodes.length} nodes`)
    await twin.startNodes(nodes).catch(context.failSetup)
    const boot = secondsSince(started)
    const isFirstDeployment = Object.values(before.hosts).every(({ parts }) => parts.length === 0)
    const baseStart = performance.now()
    if (context.hasCachedBase) await bootCachedBase(context).catch(context.failSetup)
    else if (!isFirstDeployment) await deployRehearsalBaseline(context)
    const base = isFirstDeployment ? 0 : secondsSince(baseStart)

    const { groups, failingItems } = context
    const clientCommand = [...request.quorate, 'rehearse-part', 'visitor']
    const sampledGroups = isFirstDeployment ? [] : groups
    const sampling = startRehearsalSampler({ twin, topology, groups: sampledGroups, clientCommand })
    await sleep(warmUpMs)
    reportStage(isFirstDeployment ? 'rolling out to freshly installed nodes' : 'rolling out the change')
    const rolloutStart = performance.now()
    const all = await rehearseRolloutOncePerFault(context, request.faults, isFirstDeployment, sampling.resume)
    const rollout = secondsSince(rolloutStart)
    const succeeded = !isFirstDeployment && all.attempts.every(isUndisturbedSuccess)
    const powerLossTests = succeeded ? await testPowerLossNodeByNode(context, sampling.resume, request.eachNode) : []
    reportStage('evaluating the measurements')
    const cpuStarvation = await load.describeStarvation(twin, nodesToCheckForLoad(request))
    const sampled = await sampling.stop()
    const seconds = { boot, base, rollout, total: secondsSince(started) }
    const observed = { ...all, powerLossTests, sampled, groups, cpuStarvation, isFirstDeployment, seconds }
    return buildRehearsalReport(request, { ...observed, failingItems, linkShapingErrors: twin.linkShapingErrors })
  } catch (error) {
    throw withLoadExplanation(error, await load.describeStarvation(twin, nodesToCheckForLoad(request)))
  } finally {
    load.stop()
    if (!request.keep) await twin.close()
  }
}

function isUndisturbedSuccess({ result, healthProblem }: RolloutAttempt): boolean {
  return result.outcome?.exit === 0 && result.injectedFault === null && healthProblem === null
}

/**
 * Returns the nodes whose logs are checked for CPU starvation. Empty if a node was frozen on purpose, because a frozen
 * node logs the same symptom.
 */
function nodesToCheckForLoad({ topology, faults }: RehearsalRequest): readonly string[] {
  return faults.some(({ name }) => name === 'node-frozen') ? [] : topology.nodes.map(({ name }) => name)
}

function withLoadExplanation(error: unknown, busy: string | null): unknown {
  if (busy === null || !(error instanceof FailureError)) return error
  const { failure } = error
  const [first = '', ...found] = addOverloadCaveat([failure.what], busy)
  return reworded(error, { what: first, now: `${found.join('')}; ${failure.now}` })
}
