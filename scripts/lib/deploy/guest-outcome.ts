/** Adds to a guest's outcome what the steps on its node have done to it, or have left undone. Pure. */
import { isConfigOfGuest } from '../../../renderers/shared/guests/config-path.ts'
import type { Step } from '../rollout/rollout.ts'
import type { HostDeployOutcome } from '../engine/outcome.ts'
import type { DeploymentOutcomeInput, DeploymentRunProgress } from '../engine/run.ts'

/** `own` has no detail if nothing was to be written to the guest itself. */
export function addNodeStepsToGuestOutcome(
  own: HostDeployOutcome,
  { target, apply, progress }: DeploymentOutcomeInput,
  steps: readonly Step[],
  host: string,
): HostDeployOutcome {
  const vmid = target.hosts[host]?.way.guest?.vmid
  if (vmid === undefined || progress.facts.get(host)?.isUncreated === true) return own
  const configSteps = steps.filter((step) => step.restarts?.includes(host) === true || changesConfig(step, vmid))
  const reboots = describeReboots(progress, configSteps, host)
  const notStarted = configSteps.filter(
    ({ id }) => (progress.stepResults.get(id)?.kind ?? 'not-started') === 'not-started',
  )
  const heldBack = [
    ...(apply ? notStarted.map(({ id }) => `its change is held back, because step ${id} was not started`) : []),
    ...describeAwaitedReboot(progress, configSteps, vmid, reboots.length > 0),
    ...[progress.postponedRelocations?.get(host) ?? []].flat(),
  ]
  return {
    ...own,
    detail: [own.detail, ...reboots, ...heldBack].filter((text) => text !== '').join('; '),
    ...(reboots.length > 0 && { rebooted: true }),
    ...(heldBack.length > 0 && { heldBack: true }),
  }
}

function changesConfig({ writes }: Step, vmid: number): boolean {
  return writes.some(({ changes }) => changes.some(({ path }) => isConfigOfGuest(path, vmid)))
}

function describeReboots(progress: DeploymentRunProgress, steps: readonly Step[], host: string): readonly string[] {
  const bySteps = steps.flatMap(({ id }) => {
    const result = progress.stepResults.get(id)
    if (result === undefined || result.kind === 'not-started' || result.rebooted?.includes(host) !== true) return []
    const isUndone = result.kind === 'undone' || progress.rollbackResults.has(id)
    return `rebooted by step ${id}${isUndone ? ', and by its rollback' : ''}`
  })
  return progress.restartedDependants?.has(host) === true
    ? [...bySteps, 'shut down and started again for the restart of its storage server']
    : bySteps
}

function describeAwaitedReboot(
  { facts, stepResults, rollbackResults }: DeploymentRunProgress,
  steps: readonly Step[],
  vmid: number,
  wasRebooted: boolean,
): readonly string[] {
  const afterSteps = steps.flatMap(({ id }) => {
    const result = stepResults.get(id)
    return result?.kind === 'confirmed' && !rollbackResults.has(id) ? [result.pendingGuestChanges ?? []] : []
  })
  const before = () =>
    wasRebooted ? [] : [...facts.values()].flatMap(({ pendingGuestChanges = [] }) => pendingGuestChanges)
  const pending = (afterSteps.at(-1) ?? before()).find((change) => change.vmid === vmid)
  if (pending === undefined) return []
  return [
    `the change to ${pending.keys.replaceAll(' ', ', ')} is held back until "${pending.tool} reboot ${vmid}" on its node`,
  ]
}
