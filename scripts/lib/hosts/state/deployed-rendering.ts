/** Rebuilds the deployed state as a rendering from the hosts' manifests, for comparison and planning. */
import type { Group, GroupMember } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { HostFacts } from './facts.ts'
import { isServicePartOfGroupMember, buildMidRolloutGroupMember } from './intermediate-member.ts'

/** Hosts that were never deployed are omitted. `contents` is empty, because manifests do not include file contents. */
export function rebuildDeployedStateFromManifests(lab: string, facts: Iterable<HostFacts>): LabRendering {
  const deployed = [...facts].flatMap(({ host, manifest }) => (manifest === null ? [] : [{ host, manifest }]))
  refuseOtherLabName(lab, deployed)
  const hosts = deployed.map(({ host, manifest }) => validateManifest(lab, host, manifest))
  return {
    format: 1,
    lab,
    hosts: Object.fromEntries(hosts.map((bundle) => [bundle.host, bundle])),
    contents: {},
    secrets: {},
  }
}

/** The manifests cannot show whether the lab was renamed or a different lab is deploying to these hosts. */
function refuseOtherLabName(
  lab: string,
  deployed: readonly { readonly host: string; readonly manifest: HostConfigBundle }[],
): void {
  const [old, ...others] = new Set(deployed.map(({ manifest }) => manifest.lab))
  if (old === undefined || old === lab || others.length > 0) return
  const hosts = deployed.map(({ host }) => host)
  throw refused('foreign-lab', 'lab.yaml: name', {
    what: `${hosts.join(', ')} ${inflect(hosts, 'belongs', 'belong')} to the lab "${old}", but this lab is called "${lab}"`,
    next: `if "${old}" is the old name of this lab, run quorate release ${hosts.join(' ')} --apply, then quorate deploy --apply, which adopts the hosts as they are; otherwise, correct the hosts' addresses`,
  })
}

function validateManifest(lab: string, host: string, manifest: HostConfigBundle): HostConfigBundle {
  if (manifest.format === 1 && manifest.host === host && manifest.lab === lab) return manifest
  throw refused('foreign-manifest', `${host}:/var/lib/quorate/manifest.json`, {
    what: `${host} has a manifest for host "${manifest.host}" in lab "${manifest.lab}" (format ${String(manifest.format)}), not for "${host}" in "${lab}"`,
    next: 'check that the address belongs to the right host, and whether another lab or a newer version of quorate deploys to it',
  })
}

/**
 * A host's bundle partway through a rollout, with some parts from `after` and the rest from `before`. `done` has the
 * IDs of the parts whose step is confirmed.
 */
export function buildMidRolloutHostBundle(
  before: HostConfigBundle | null,
  after: HostConfigBundle,
  changed: ReadonlySet<string>,
  done: ReadonlySet<string>,
): HostConfigBundle {
  if ([...changed].every((part) => done.has(part))) return after
  const old = new Map((before?.parts ?? []).map((part) => [part.id, part]))
  const next = new Map(after.parts.map((part) => [part.id, part]))
  const ids = unique([...old.keys(), ...next.keys()]).toSorted()
  const parts = ids.flatMap((id) => (changed.has(id) && !done.has(id) ? old.get(id) : next.get(id)) ?? [])
  const waiting = new Set([...changed].filter((part) => !done.has(part)).map((part) => partService(part, old, next)))
  const services = Object.entries({ ...before?.services, ...after.services }).flatMap(([service, settings]) => {
    // A host that has no part of the service yet has none of its settings either.
    const settingsIfDeployed = parts.some((part) => part.service === service) ? settings : undefined
    const current = waiting.has(service) ? (before?.services[service] ?? settingsIfDeployed) : after.services[service]
    return current === undefined ? [] : [[service, current] as const]
  })
  return {
    ...after,
    // Keep the old route, because the host may be reachable only there until the last step is done.
    way: before?.way ?? after.way,
    parts,
    services: Object.fromEntries(services.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    groups: before?.groups.map((group) => intermediateGroup(group, after, { changed, done })) ?? after.groups,
  }
}

/**
 * Updates a group after a step for the host's own member is confirmed. Drops the probes that the step made obsolete,
 * and drops the member if it has left the group, because the next run would otherwise wait for them forever.
 */
function intermediateGroup(
  group: Group,
  { host, groups }: HostConfigBundle,
  { changed, done }: { readonly changed: ReadonlySet<string>; readonly done: ReadonlySet<string> },
): Group {
  const changedParts = ({ id, host: at }: GroupMember) =>
    at === host ? [...changed].filter((part) => isServicePartOfGroupMember(part, id)) : []
  const hasConfirmedPart = (member: GroupMember) => changedParts(member).some((part) => done.has(part))
  if (!group.members.some(hasConfirmedPart)) return group
  const next = groups.find(({ id }) => id === group.id)
  const members = group.members.flatMap((member) => {
    if (!hasConfirmedPart(member)) return member
    const after = next?.members.find(({ id }) => id === member.id)
    const hasLeft = after === undefined && changedParts(member).every((part) => done.has(part))
    return hasLeft ? [] : buildMidRolloutGroupMember(member, after)
  })
  return { ...group, members, agree: next?.agree ?? group.agree }
}

function partService(
  part: string,
  ...maps: readonly ReadonlyMap<string, HostConfigBundle['parts'][number]>[]
): string | undefined {
  return maps.map((map) => map.get(part)?.service).find((service) => service !== undefined)
}
