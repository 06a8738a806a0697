import type { PerHost, Renderer } from '../../../renderers/renderer.ts'
import type { GuestRenames } from '../bundle/guests/guest-renames.ts'
import type { HostConfigBundle } from '../bundle/rendering.ts'
import type { RolloutPlanRefusal } from './rollout.ts'
import { unsafeChangeRefusal } from './unsafe-change-refusal.ts'

/**
 * Refuses to rename guests that run a service which identifies its members by name. `deployed` is keyed by the new
 * names.
 */
export function findGuestRenameRefusals(
  renames: GuestRenames,
  deployed: PerHost<HostConfigBundle>,
  renderers: readonly Renderer[],
): readonly RolloutPlanRefusal[] {
  return [...renames].flatMap(([old, name]) =>
    renderers
      .filter(
        ({ service, hasNamedMembers }) => hasNamedMembers === true && deployed[name]?.services[service] !== undefined,
      )
      .map(({ service }) => {
        const why = `${old} cannot be renamed to ${name}, because ${service} identifies its members by name`
        const manual = `keep guests/${old}.yaml; or add a guest with another VMID, deploy, and then remove ${old}`
        return unsafeChangeRefusal(service, service, name, why, manual)
      }),
  )
}
