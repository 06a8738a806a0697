/**
 * Holds a commit that would repeat the step on which the last deployment failed, so that an unrelated merge does not
 * interrupt the same service again. Repeating a step is safe, so in doubt nothing is held, and neither is a step that
 * interrupts nothing healthy.
 */
import { canonicalJson } from '../../bundle/canonical.ts'
import type { LabRendering, PartManifest } from '../../bundle/rendering.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { refused } from '../../failure.ts'
import { probeGroupHealth } from '../../hosts/groups/group-health.ts'
import { buildHostHealthCheckSpec } from '../../hosts/groups/host-health.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { createOutagePropagationModel } from '../../rollout/safety/interruption.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { abbreviateFileList, findRepeatedChanges } from '../../engine/after-failure/failed-files.ts'
import { findLastFailedDeployment } from '../../hosts/open-work/list.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { listChangesOfStep } from '../step-writes.ts'
import { formatHostPath } from '../../hosts/host-path.ts'
import { formatGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'

/** The lab at the commit that failed, and at the commit to deploy. */
interface Revisions {
  readonly failed: LabRendering
  readonly next: LabRendering
}

/** Throws a FailureError (exit 4). A dry run only reports it, unless a node is about to be removed. */
export async function refuseRepeatedFailure(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { commit, hold, progress } = run
  const record = findLastFailedDeployment([...state.facts.values()])
  if (hold === undefined || commit === null || record === null || record.commit === commit) return
  const planned = state.rollout.waves.flat()
  const candidates = findRepeatedChanges(record, planned.flatMap(listChangesOfStep)).map((changes) => ({
    names: changes.map(formatHostPath),
    steps: planned.filter((step) => listChangesOfStep(step).some((change) => changes.includes(change))),
  }))
  const failed = candidates.length === 0 ? null : ((await run.checkout?.render(record.commit)) ?? null)
  if (failed === null) return

  const revisions = { failed, next: hold.rendering }
  const wouldFailAgain = async (steps: readonly Step[]) => {
    // The cause of a failure after the last step is not known, so any change may correct it.
    if (record.isAfterLastStep === true) return isSameLab(revisions)
    if (isCorrected(steps, state, revisions)) return false
    return (await mapConcurrently(steps, (step) => interruptsHealthyService(run, state, step))).includes(true)
  }

  const repeated: typeof candidates = []
  for (const candidate of candidates) if (await wouldFailAgain(candidate.steps)) repeated.push(candidate)
  if (repeated.length === 0) return

  const files = abbreviateFileList(repeated.flatMap(({ names }) => names))
  const what = `the deployment of ${record.commit.slice(0, 7)} failed, and this commit would repeat its failed step unchanged (${files})`
  if (!run.apply && run.removedNode === undefined)
    return reportWarningsOnce(run, [`with --apply, this deployment would be refused: ${what}`])
  const held = { unfinished: record.commit, deployed: hold.deployed, carries: hold.carries }
  if (progress.checks.refusals.length === 0) progress.notices = { ...progress.notices, held }
  const next = `correct or revert that change, commit, and deploy again; if the cause was elsewhere and is fixed, run "quorate deploy --apply --at ${commit.slice(0, 7)}"`
  throw refused('deployment-held', files, { what, next })
}

function isSameLab({ failed, next }: Revisions): boolean {
  const describe = ({ hosts, guests, timeoutFactors }: LabRendering) =>
    canonicalJson([hosts, guests ?? {}, timeoutFactors ?? {}])
  return describe(failed) === describe(next)
}

/** A part outside a group declares no interruption, so any action counts as one while the deployed part is healthy. */
async function interruptsHealthyService({ session }: DeploymentRun, state: RolloutState, step: Step): Promise<boolean> {
  const { downMembers = [], assumed, before } = state
  const members = step.affects.flatMap((host) => assumed[host]?.groups ?? []).flatMap((group) => group.members)
  const down = createOutagePropagationModel(members)(downMembers)
  if (step.restarts !== undefined || step.interrupts.some((id) => !down.has(id))) return true
  // These layers change a network, the cluster or who may log in, even with a new part.
  if (step.layer > layers.access) return true
  if (step.repairs !== undefined) return false

  const isHealthy = await mapConcurrently(step.writes, async ({ host, acts }) => {
    const deployed = findPart({ hosts: before }, host, step.part)
    if (deployed === undefined || acts.length === 0) return false
    const actions = deployed.files.flatMap(({ onChange }) => onChange.acts)
    const health = await probeGroupHealth(buildHostHealthCheckSpec(host, deployed.probe, actions), session, state.lost)
    return health.down.size === 0 || health.unreachable.size > 0
  })
  return isHealthy.includes(true)
}

/** Whether the commit changes anything on which the result of these steps depends, besides their files. */
function isCorrected(steps: readonly Step[], state: RolloutState, revisions: Revisions): boolean {
  const hasOtherInputs = (step: Step) => describeInputs(step, revisions.failed) !== describeInputs(step, revisions.next)
  if (steps.some((step) => hasOtherInputs(step) || hasMoreTime(step, revisions))) return true
  return hasAmendedEarlierStep(steps, state, revisions)
}

/** A step depends on its part, the groups that it checks, and how its hosts are set up and connected. */
function describeInputs({ part, affects, whole }: Step, rendering: LabRendering): string {
  const allParts = Object.values(rendering.hosts).flatMap(({ parts }) => parts)
  const inputs = affects.map((host) => {
    const bundle = rendering.hosts[host]
    return {
      way: bundle?.way ?? null,
      groups: bundle?.groups.filter(({ id }) => whole.includes(id)) ?? [],
      parts: bundle?.parts.filter(({ id, service }) => id === part || networkServices.has(service)) ?? [],
      guest: allParts.filter(({ id }) => id === formatGuestPartId(host)),
    }
  })
  return formatWithoutTimes({ inputs, packages: rendering.packages ?? null })
}

const networkServices: ReadonlySet<string> = new Set(['interfaces', 'firewall', 'resolver'])

function hasMoreTime({ part, affects }: Step, { failed, next }: Revisions): boolean {
  const listLimits = (rendering: LabRendering) => [
    // The step may have waited for any other host.
    timeoutFactor(rendering),
    ...affects.flatMap((host) => {
      const own = findPart(rendering, host, part)
      const effects = own === undefined ? [] : [own.onRemove, ...own.files.map(({ onChange }) => onChange)]
      return [timeoutFactor(rendering, host), Math.max(0, ...effects.map(({ maxSeconds }) => maxSeconds))]
    }),
  ]
  const before = listLimits(failed)
  return listLimits(next).some((limit, index) => limit > (before[index] ?? 0))
}

/**
 * Whether the commit amends another change of the failed commit, which does not come later in the rollout. A step can
 * fail because of what was deployed before it, as a proxy does whose backend got the wrong port.
 */
function hasAmendedEarlierStep(steps: readonly Step[], state: RolloutState, { failed, next }: Revisions): boolean {
  const { waves } = state.rollout
  const later = waves.slice(waves.findIndex((wave) => wave.some((step) => steps.includes(step)))).flat()
  for (const { host, parts } of Object.values(failed.hosts))
    for (const part of parts) {
      if (later.some((step) => step.part === part.id && step.affects.includes(host))) continue
      const others = [{ hosts: state.before }, next].map((lab) => findPart(lab, host, part.id) ?? null)
      if (others.every((other) => formatWithoutTimes(other) !== formatWithoutTimes(part))) return true
    }
  return false
}

function findPart({ hosts }: Pick<LabRendering, 'hosts'>, host: string, part: string): PartManifest | undefined {
  return Object.hasOwn(hosts, host) ? hosts[host]?.parts.find(({ id }) => id === part) : undefined
}

/** Less time corrects nothing, so hasMoreTime compares the times. */
function formatWithoutTimes(value: object | null): string {
  return canonicalJson(value).replaceAll(/"maxSeconds":\s*[\d.]+/g, '')
}
