/** The state of a host, and of its group members, while only some of its steps are confirmed. Pure. */
import type { Group, GroupMember, Id } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, PartManifest } from '../../bundle/rendering.ts'
import { unique, sortedEntries } from '../../../../renderers/shared/collections.ts'
import { canonicalJson } from '../../bundle/canonical.ts'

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
  const pending = [...changed].filter((part) => !done.has(part))
  if (pending.length === 0) return after
  const old = new Map((before?.parts ?? []).map((part) => [part.id, part]))
  const next = new Map(after.parts.map((part) => [part.id, part]))
  const ids = unique([...old.keys(), ...next.keys()]).toSorted()
  const listPaths = (partIds: Iterable<string>) =>
    new Set([...partIds].flatMap((id) => next.get(id)?.files.map(({ path }) => path) ?? []))
  const [written, awaited] = [listPaths(done), listPaths(pending)]
  const parts = ids.flatMap((id) => {
    const part = old.get(id)
    // A part whose files all move to others has no step of its own, and leaves with the last of them.
    const isMoving = !next.has(id) && !done.has(id) && part?.files.some(({ path }) => awaited.has(path)) === true
    if (!isMoving && !pending.includes(id)) return next.get(id) ?? []
    return part === undefined ? [] : omitFiles(part, written)
  })
  const waiting = new Set(pending.map((part) => old.get(part)?.service ?? next.get(part)?.service))
  const services: Record<string, HostConfigBundle['services'][string]> = {}
  for (const [service, settings] of sortedEntries({ ...before?.services, ...after.services })) {
    // A host that has no part of the service yet has none of its settings either.
    const settingsIfDeployed = parts.some((part) => part.service === service) ? settings : undefined
    const current = waiting.has(service) ? (before?.services[service] ?? settingsIfDeployed) : after.services[service]
    if (current !== undefined) services[service] = current
  }
  const groups =
    before?.groups.map((group) => intermediateGroup(group, after, changed, done)) ??
    after.groups.filter((group) => !isYetToJoin(group, after.host, changed, done))
  // Keep the old route, because the host may be reachable only there until the last step is done.
  return { ...after, way: before?.way ?? after.way, parts, services, groups }
}

/** A file that has moved belongs to its new part alone, or a rollback would take it for unchanged. */
function omitFiles(part: PartManifest, paths: ReadonlySet<string>): PartManifest {
  const files = part.files.filter(({ path }) => !paths.has(path))
  return files.length === part.files.length ? part : { ...part, files }
}

/** Whether steps have to bring the host into the group, and none of them is confirmed. */
function isYetToJoin(group: Group, host: string, changed: ReadonlySet<string>, done: ReadonlySet<string>): boolean {
  const own = group.members.filter((member) => member.host === host)
  const parts = [...changed].filter((part) => own.some(({ id }) => isServicePartOfGroupMember(part, id)))
  return parts.length > 0 && !parts.some((part) => done.has(part))
}

/**
 * Updates a group after a step for the host's own member is confirmed. Drops the probes that the step made obsolete,
 * and drops the member if it has left the group, because the next run would otherwise wait for them forever.
 */
function intermediateGroup(
  group: Group,
  { host, groups }: HostConfigBundle,
  changed: ReadonlySet<string>,
  done: ReadonlySet<string>,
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

/**
 * Whether a service part belongs to a group member. For example, the parts "corosync" and "corosync.unit" belong to
 * corosync@pve1, and the part "keepalived" belongs to each of its routers, such as keepalived.web@pve1.
 */
export function isServicePartOfGroupMember(part: string, member: Id): boolean {
  const name = member.slice(0, member.indexOf('@'))
  return part === name || part.startsWith(`${name}.`) || name.startsWith(`${part}.`)
}

/**
 * Keeps only the probes that exist both before and after the change, because removed ones no longer pass and new ones
 * may depend on later steps. A departing member keeps all its probes until it has left.
 */
export function buildMidRolloutGroupMember(before: GroupMember, after: GroupMember | undefined): GroupMember {
  if (after === undefined) return before
  const remainingProbes = new Set(after.up.map((probe) => canonicalJson(probe)))
  return { ...before, up: before.up.filter((probe) => remainingProbes.has(canonicalJson(probe))) }
}
