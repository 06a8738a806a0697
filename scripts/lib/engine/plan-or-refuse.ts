/** Runs the planner with what only the hosts can tell, and turns its refusals into a failure. */
import type { FileChange } from '../bundle/compare.ts'
import { listRenderedGroups } from '../bundle/list-groups.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { refused } from '../failure.ts'
import { planRollout, type PlannerResult } from '../rollout/plan.ts'
import type { PlannerOptions } from '../rollout/planner-options.ts'
import { listCombinedWaysOut } from '../rollout/refusals.ts'
import { adviseToStart } from '../proxmox/guests/stopped-guests.ts'
import { pmxcfsInstanceIdsByHost } from '../hosts/state/pmxcfs-sharing.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { resolveTransition } from '../rollout/steps/transition.ts'
import { listProbeFailures } from '../hosts/probe.ts'
import type { CommandFilter } from '../hosts/state/undeployed-commands.ts'
import type { Session } from '../hosts/session.ts'
import { listLeftOutHosts, mapStoppedGuests, type LeftOutInput } from './left-out.ts'
import type { DeploymentRun } from './run.ts'
import type { DeployRequest } from './request.ts'

export interface RolloutPlannerInput {
  /** `before` and `after` both include the services that run on the hosts without being managed yet. */
  readonly before: LabRendering
  readonly after: LabRendering
  readonly changes: readonly FileChange[]
  /** What the planner can only learn from the hosts. */
  readonly observed: Required<Pick<PlannerOptions, 'pmxcfsByHost' | 'stoppedGuests'>> &
    Omit<PlannerOptions, 'last' | 'lost' | 'acceptOutage' | 'postponeRestarts'>
}

type PlanningRun = LeftOutInput & Pick<DeploymentRun, 'renderers' | 'acceptOutage' | 'postponeRestarts' | 'deployLast'>

/** The observations without which a rollout, or its rollback, would write to the wrong nodes, start a guest, or stop a unit. */
export function observeHosts(
  { progress }: Pick<DeploymentRun, 'progress'>,
  facts: LabFacts,
): RolloutPlannerInput['observed'] {
  return {
    pmxcfsByHost: pmxcfsInstanceIdsByHost(facts),
    stoppedGuests: [...mapStoppedGuests(progress).keys()],
    unitOrigins: Object.fromEntries(facts.values().map(({ host, unitOrigins = {} }) => [host, unitOrigins])),
    packagedUnits: Object.fromEntries(
      facts.values().map(({ host, packagedUnits: units = [], missing }) => [host, { units, missing }]),
    ),
  }
}

export function planRolloutOnHosts(
  run: PlanningRun,
  { before, after, changes, observed }: RolloutPlannerInput,
): PlannerResult {
  const { renderers, deployLast: last, acceptOutage, postponeRestarts = false } = run
  const lost = listLeftOutHosts(run)
  return planRollout(before, after, changes, renderers, { last, acceptOutage, lost, postponeRestarts, ...observed })
}

/** Runs the planner. Throws a FailureError if no safe order exists. */
export function planSafeRolloutOrThrow(
  request: PlanningRun & Pick<DeploymentRun, 'progress'>,
  input: RolloutPlannerInput,
): Extract<PlannerResult, { readonly kind: 'rollout' }> {
  const result = planRolloutOnHosts(request, input)
  if (result.kind === 'rollout') return result
  const members = listRenderedGroups(input.before)
    .filter(({ id }) => result.refusals.some(({ group }) => group === id))
    .flatMap((group) => group.members.map(({ host }) => host))
  const starts = [...mapStoppedGuests(request.progress)].flatMap(([name, guest]) =>
    members.includes(name) ? [`${adviseToStart(name, guest)} and deploy again`] : [],
  )
  throw refused('no-safe-order', result.refusals.map(({ part, host }) => `${part} on ${host}`).join(', '), {
    what: `no safe order exists: ${result.refusals.map(({ why }) => why).join('; ')}`,
    next: [...starts, ...listCombinedWaysOut(result.refusals)].join('; or '),
  })
}

/**
 * Returns the services that an administrator has finished changing by hand from `before` to `after`. The probe must
 * pass on every host that has the service, stays in the lab and was not declared lost. An unreachable host counts as
 * not done. If `mayRun` rejects the probe, the change counts as done, so that a dry run shows all that may be deployed.
 */
export async function findCompletedManualServiceChanges(
  session: Session,
  before: LabRendering,
  after: LabRendering,
  run: LeftOutInput & Pick<DeployRequest, 'renderers'>,
  mayRun: CommandFilter,
): Promise<readonly string[]> {
  const { renderers } = run
  const lost = listLeftOutHosts(run)
  const checks = renderers.map(async ({ service }) => {
    const hasService = ({ hosts }: LabRendering, host: string) => hosts[host]?.services[service] !== undefined
    const hosts = Object.keys(before.hosts).filter(
      (host) => hasService(before, host) && hasService(after, host) && !lost.includes(host),
    )
    if (hosts.length === 0) return []
    const transition = resolveTransition(before, after, service, renderers, lost)
    if (transition.kind !== 'by-hand') return []
    const probed = hosts.filter((host) => mayRun(host, service, transition.done.run))
    const faults = await Promise.all(probed.map((host) => listProbeFailures(host, session, [transition.done])))
    return faults.every((hostFailures) => hostFailures.length === 0) ? [service] : []
  })
  return (await Promise.all(checks)).flat()
}
