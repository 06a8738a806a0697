/** What the hosts hold, as a rendering: rebuilt from the manifests that they keep, to compare and plan with. */
import type { Group, Member } from '../../../../renderers/renderer.ts'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { refusedRun } from '../../failure.ts'
import type { Facts } from './facts.ts'
import { isOwn, memberBetween } from './member-between.ts'

/** A host that nothing was ever deployed to holds nothing. Contents are not kept on hosts, so there are none. */
export function heldRendering(lab: string, facts: Iterable<Facts>): Rendering {
  const held = [...facts].flatMap(({ host, manifest }) => (manifest === null ? [] : [{ host, manifest }]))
  refuseRenamed(lab, held)
  const hosts = held.map(({ host, manifest }) => checked(lab, host, manifest))
  return {
    format: 1,
    lab,
    hosts: Object.fromEntries(hosts.map((bundle) => [bundle.host, bundle])),
    contents: {},
    secrets: {},
  }
}

/** Hosts cannot know whether their lab has another name now, or another lab has come upon them. */
function refuseRenamed(lab: string, held: readonly { readonly host: string; readonly manifest: Bundle }[]): void {
  const [old, ...others] = new Set(held.map(({ manifest }) => manifest.lab))
  if (old === undefined || old === lab || others.length > 0) return
  const hosts = held.map(({ host }) => host)
  throw refusedRun(
    'foreign-lab',
    `${hosts.join(', ')} ${hosts.length === 1 ? 'belongs' : 'belong'} to the lab "${old}", and this one is called "${lab}"`,
    'lab.yaml: name',
    `if "${old}" is the old name of this lab: quorate release ${hosts.join(' ')} --apply, then quorate deploy, which takes them over as they are; if not, correct the addresses of the hosts`,
  )
}

function checked(lab: string, host: string, manifest: Bundle): Bundle {
  if (manifest.format === 1 && manifest.host === host && manifest.lab === lab) return manifest
  throw refusedRun(
    'foreign-manifest',
    `${host} holds a manifest of host "${manifest.host}" in lab "${manifest.lab}" (format ${String(manifest.format)}), not of "${host}" in "${lab}"`,
    `${host}:/var/lib/quorate/manifest.json`,
    'see whether the address leads to the right host, and whether another lab or a newer quorate deploys to it',
  )
}

/**
 * A host's bundle when some of its parts are as in `after` and the others still as in `before`.
 * `done`: the ids of the parts whose step is confirmed.
 */
export function bundleBetween(
  before: Bundle | null,
  after: Bundle,
  changed: ReadonlySet<string>,
  done: ReadonlySet<string>,
): Bundle {
  if ([...changed].every((part) => done.has(part))) return after
  const old = new Map((before?.parts ?? []).map((part) => [part.id, part]))
  const young = new Map(after.parts.map((part) => [part.id, part]))
  const ids = [...new Set([...old.keys(), ...young.keys()])].toSorted()
  const parts = ids.flatMap((id) => (changed.has(id) && !done.has(id) ? old.get(id) : young.get(id)) ?? [])
  const waiting = new Set([...changed].filter((part) => !done.has(part)).map((part) => serviceOf(part, old, young)))
  const services = Object.entries({ ...before?.services, ...after.services }).flatMap(([service, settings]) => {
    // A host that has nothing of the service yet holds none of its settings.
    const begun = parts.some((part) => part.service === service) ? settings : undefined
    const known = waiting.has(service) ? (before?.services[service] ?? begun) : after.services[service]
    return known === undefined ? [] : [[service, known] as const]
  })
  return {
    ...after,
    // Until the last step is through, the host may still have to be looked for where it was.
    way: before?.way ?? after.way,
    parts,
    services: Object.fromEntries(services.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    groups: before?.groups.map((group) => groupBetween(group, after, { changed, done })) ?? after.groups,
  }
}

/**
 * Once a step of the host's own member is through, it is not asked any more for what the step took away, nor at all once it has left: the next run would
 * wait for it for ever.
 */
function groupBetween(
  group: Group,
  { host, groups }: Bundle,
  { changed, done }: { readonly changed: ReadonlySet<string>; readonly done: ReadonlySet<string> },
): Group {
  const ownOf = ({ id, host: at }: Member) => (at === host ? [...changed].filter((part) => isOwn(part, id)) : [])
  const isBegun = (member: Member) => ownOf(member).some((part) => done.has(part))
  if (!group.members.some(isBegun)) return group
  const young = groups.find(({ id }) => id === group.id)
  const members = group.members.flatMap((member) => {
    if (!isBegun(member)) return member
    const after = young?.members.find(({ id }) => id === member.id)
    const hasLeft = after === undefined && ownOf(member).every((part) => done.has(part))
    return hasLeft ? [] : memberBetween(member, after)
  })
  return { ...group, members, agree: young?.agree ?? group.agree }
}

function serviceOf(part: string, ...maps: readonly ReadonlyMap<string, Bundle['parts'][number]>[]): string | undefined {
  return maps.map((map) => map.get(part)?.service).find((service) => service !== undefined)
}
