/** Installs Docker, and pulls the images of applications. A lab without applications does not load that code. */
import type { DeployOperation, OperationKind, PlanInput } from '../../engine/operation-kind.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'

/** Goes before every other change, so that a wrong tag changes nothing. */
export const earlyImagePulls: OperationKind = {
  plan: async (input) => (await planOnce(input)).filter(isEarlyPull),
}

/** Follows the creation of guests, and the installation of the lab's other packages. */
export const applicationNeeds: OperationKind = {
  plan: async (input) => (await planOnce(input).catch(() => [])).filter((operation) => !isEarlyPull(operation)),
}

function isEarlyPull({ kind, when }: DeployOperation): boolean {
  return kind === 'pull-images' && when === 'before-rollout'
}

/** Both kinds come from one survey of the hosts. The first reports its failure. */
const plans = new WeakMap<RolloutState, Promise<readonly DeployOperation[]>>()

async function planOnce(input: PlanInput): Promise<readonly DeployOperation[]> {
  const { run, state } = input
  if (state === null) return []

  const hosts = [...state.facts.values()]
    .filter(({ host, manifest }) => hasApplications(state.target.hosts[host]) || hasApplications(manifest))
    .flatMap(({ host }) => (isSelectedByOnly(run, host) ? host : []))
  if (hosts.length === 0) return []

  const { planApplications } = await import('../apps/operations.ts')
  return await plans.getOrInsertComputed(state, () => planApplications({ ...input, state }, hosts))
}

function hasApplications(bundle: HostConfigBundle | null | undefined): boolean {
  return bundle?.parts.some(({ application }) => application !== undefined) === true
}
