/** Refuses a rollout that differs from the reviewed one. */
import { listRenderedFileChanges } from '../../bundle/compare.ts'
import { refused } from '../../failure.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import type { HostComparison } from '../compare-with-hosts.ts'
import { planSafeRolloutOrThrow, type RolloutPlannerInput } from '../../engine/plan-or-refuse.ts'
import { findNodeInMaintenance } from '../../engine/left-out.ts'
import type { DeploymentRun } from '../../engine/run.ts'

/** Throws a FailureError if --reviewed names another rollout. */
export function refuseUnreviewedRollout(
  request: DeploymentRun,
  rollout: Rollout,
  input: RolloutPlannerInput,
  { before, target, facts }: HostComparison,
): void {
  const { reviewed } = request
  if (reviewed === null || reviewed === rollout.digest) return
  // The review could not know which files are already up to date, or which ones quorate created.
  const changes = listRenderedFileChanges(before, target).filter(({ host }) => facts.has(host))
  const asReviewed = { ...request, postponeRestarts: false }
  // The reviewed plan was made without contacting the nodes, so it could not know whether they share /etc/pve, which
  // guests exist, or what settings they have.
  const { pmxcfsByHost, existingHosts, completedManualServices, packagedUnits } = input.observed
  const unobserved = { completedManualServices, packagedUnits, pmxcfsByHost: {}, stoppedGuests: [] }
  const variants = [
    input.observed,
    { ...unobserved, existingHosts, pmxcfsByHost },
    { ...unobserved, existingHosts },
    { ...unobserved, pmxcfsByHost },
    unobserved,
  ] as RolloutPlannerInput['observed'][]
  for (const observed of variants)
    if (planSafeRolloutOrThrow(asReviewed, { ...input, changes, observed }).rollout.digest === reviewed) return
  const steps = rollout.waves
    .flat()
    .map(({ id, part, writes }) => `${id} ${part} on ${writes.map(({ host }) => host).join(', ')}`)
  const node = findNodeInMaintenance(request.progress)
  const dryRun = 'review the dry run, and deploy with the digest that "quorate deploy --json" prints as "rollout"'
  throw refused('rollout-not-reviewed', '--reviewed', {
    what: `this is not the rollout that was reviewed: ${rollout.digest.slice(0, 12)} instead of ${reviewed.slice(0, 12)}; its steps are: ${steps.join('; ') || 'none'}`,
    next:
      node === undefined
        ? `review "quorate plan" again, and deploy with the whole digest that "quorate plan --json" prints; if a guest is stopped or an earlier run has skipped hosts, ${dryRun}`
        : `"quorate plan" does not know that ${node} is in maintenance, so ${dryRun}`,
  })
}
