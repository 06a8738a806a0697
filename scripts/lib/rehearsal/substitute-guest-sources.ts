/** The demo and rehearsals download nothing, and have no templates and no guests that were installed by hand. Pure. */
import type { GuestCreationPlan } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'

/** Returns the rendering with every guest created from a source that a rehearsal has. */
export function substituteGuestSources(rendering: LabRendering): LabRendering {
  if (rendering.guests === undefined) return rendering
  const guests = Object.entries(rendering.guests).map(
    ([name, guest]) => [name, useDebianTemplate(useSubstitute(guest))] as const,
  )
  return { ...rendering, guests: Object.fromEntries(guests) }
}

function useSubstitute({ substitute, ...guest }: GuestCreationPlan): GuestCreationPlan {
  if (substitute === undefined) return guest
  const { download: _download, clone: _clone, existing: _existing, installer: _iso, vendorData: _data, ...rest } = guest
  return { ...rest, ...substitute }
}

/** The simulated pveam offers few templates, and the simulated storages are empty. */
function useDebianTemplate(guest: GuestCreationPlan): GuestCreationPlan {
  if (guest.template === null || /^debian-1[23]-standard$/.test(guest.template.name)) return guest
  return { ...guest, template: { name: 'debian-13-standard', storage: 'local' } }
}
