import type { PerHost, Renderer } from '../../../renderers/renderer.ts'
import type { Renames } from '../bundle/renames.ts'
import type { Bundle } from '../bundle/rendering.ts'
import { noWay } from './refusal.ts'
import type { Refusal } from './rollout.ts'

/** For guests that run a service which knows its members by their names. `held`: by the new names. */
export function findRenameRefusals(
  renames: Renames,
  held: PerHost<Bundle>,
  renderers: readonly Renderer[],
): readonly Refusal[] {
  return [...renames].flatMap(([old, name]) =>
    renderers
      .filter(({ service, hasNamedMembers }) => hasNamedMembers === true && held[name]?.services[service] !== undefined)
      .map(({ service }) => {
        const why = `${old} cannot be renamed to ${name}, because ${service} knows it by its name`
        const manual = `keep guests/${old}.yaml; or add a guest with another VMID, deploy, and then remove ${old}`
        return noWay(service, service, name, why, manual)
      }),
  )
}
