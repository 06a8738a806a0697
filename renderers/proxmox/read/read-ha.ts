/** ha/*.cfg → the guests that another node starts, and where they are to run. */
import type { Lab } from '../../renderer.ts'
import type { Ha, Placement, Resource } from '../definition.ts'
import { itemsOf } from './read-meaning.ts'
import { sectionsIn, type FoundSection, type TextFile } from './read-sections.ts'
import { guestOf } from './read-users.ts'
import type { Found } from './read.ts'

/** As a whole or not at all: resources and their places name each other. `places`: the groups of Proxmox VE 8, and the rules of 9. */
export function foundHa(resources: TextFile, places: readonly TextFile[], lab: Lab): readonly Found[] {
  const guarded = sectionsIn(resources.text)
  const [first] = guarded
  if (first === undefined) return []
  const placed = places.flatMap(({ text }) => sectionsIn(text))
  const found: Found = {
    path: resources.path,
    line: first.line,
    what: 'what HA manages',
    sections: [...guarded, ...placed],
    into: (service) => {
      const ha = haOf(guarded, placed, lab)
      return ha === null ? null : { ...service, ha }
    },
  }
  return [found]
}

function haOf(guarded: readonly FoundSection[], placed: readonly FoundSection[], lab: Lab): Ha | null {
  const named = guarded.map((section) => ({ section, name: guestOf(lab, section.id) }))
  const resources = named.flatMap(({ section, name }) => (name === null ? [] : [[name, resourceOf(section)] as const]))
  if (resources.length < named.length) return null
  const placement = placed.map((place) => {
    const grouped = named.filter(({ section }) => section.value('group') === place.id).map(({ name }) => name)
    const ruled = itemsOf(place.value('resources')).map((id) => guestOf(lab, id.replace(/^(vm|ct):/, '')))
    return [place.id, placementOf(place, place.type === 'group' ? grouped : ruled)] as const
  })
  return {
    resources: Object.fromEntries(resources),
    ...(placement.length === 0 ? {} : { placement: Object.fromEntries(placement) }),
  }
}

function resourceOf({ value }: FoundSection): Resource {
  const state = value('state')
  return {
    ...(state === '' || state === 'started' ? {} : { state: state as NonNullable<Resource['state']> }),
    ...(value('max_restart') === '' ? {} : { restarts: Number(value('max_restart')) }),
    ...(value('max_relocate') === '' ? {} : { relocations: Number(value('max_relocate')) }),
  }
}

/** "pve1:2,pve2:1,pve3": no number is the lowest. */
function placementOf({ value, isSet }: FoundSection, guests: readonly (string | null)[]): Placement {
  const nodes = itemsOf(value('nodes')).map((node) => {
    const [name = '', priority = '0'] = node.split(':')
    return [name, Number(priority)] as const
  })
  return {
    guests: guests.flatMap((guest) => guest ?? []),
    nodes: Object.fromEntries(nodes),
    ...(isSet('restricted') || isSet('strict') ? { only: true } : {}),
  }
}
