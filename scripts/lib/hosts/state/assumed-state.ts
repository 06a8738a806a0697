/**
 * Adds state that no manifest records: the service parts that already ran on a host before quorate managed it, which a
 * change could interrupt, and those of hosts that were declared lost.
 */
import type { PartManifest, LabRendering, HostConfigBundle } from '../../bundle/rendering.ts'
import { listProbeFailures } from '../probe.ts'
import type { Session } from '../session.ts'
import { sortedEntries, mapValues } from '../../../../renderers/shared/collections.ts'
import type { Group } from '../../../../renderers/renderer.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import type { ChangeAssessment } from './assess.ts'
import { createDryRunFilter, type CommandFilter } from './undeployed-commands.ts'
import { mapBundleFiles } from './bundle-lookup.ts'
import { isServicePartOfGroupMember } from './mid-rollout.ts'

/** By host, the IDs of parts that are not in its manifest but pass the target's probes. */
export type RunningParts = ReadonlyMap<string, ReadonlySet<string>>

/**
 * Runs the parts' probes on each reachable host and writes nothing. A part without probes counts as running if any of
 * its files exists. A part with a probe that `filter` rejects counts as not running, as it does in `quorate plan`.
 * The default filter is that of a dry run.
 */
export async function findRunningParts(
  session: Session,
  facts: LabFacts,
  target: LabRendering,
  filter?: CommandFilter,
): Promise<RunningParts> {
  const mayRun = filter ?? (await createDryRunFilter(target, facts))
  const existing = [...facts.values()].filter(({ isUncreated }) => isUncreated !== true)
  const queries = existing.map(async (fact) => {
    const deployed = new Set(fact.manifest?.parts.map(({ id }) => id))
    const unmanaged = (target.hosts[fact.host]?.parts ?? []).filter(({ id }) => !deployed.has(id))
    const isPartRunning = await Promise.all(unmanaged.map((part) => isRunning(session, fact, part, mayRun)))
    const parts = new Set(unmanaged.filter((_, index) => isPartRunning[index]).map(({ id }) => id))
    const complete = unmanaged.filter((part) =>
      unmanaged.every((other) => parts.has(other.id) || !isSameMember(part.id, other.id)),
    )
    return [fact.host, new Set(complete.map(({ id }) => id))] as const
  })
  return new Map(await Promise.all(queries))
}

async function isRunning(
  session: Session,
  fact: HostFacts,
  part: PartManifest,
  mayRun: CommandFilter,
): Promise<boolean> {
  const { id, files, probe, application } = part
  // Its own probe needs the deployed files, and the user's probes must not run before they are deployed.
  if (application !== undefined) return false
  if (probe.length === 0) return files.some(({ path }) => fact.paths[path]?.kind === 'file')
  if (!probe.every(({ run }) => mayRun(fact.host, id, run))) return false
  return (await listProbeFailures(fact.host, session, probe)).length === 0
}

/** "corosync" and "corosync.unit" form one member, so neither counts as running without the other. */
function isSameMember(a: string, b: string): boolean {
  return a === b || a.startsWith(`${b}.`) || b.startsWith(`${a}.`)
}

/**
 * Adds the assumed service parts and their availability groups to the deployed rendering. The result contains only
 * known settings. It is for planning and probing, and must never be recorded as deployed. A lost host is assumed to run
 * each of its target parts that another host also has, so that the host counts as a missing group member.
 */
export function addAssumedServiceParts(
  deployed: LabRendering,
  target: LabRendering,
  running: RunningParts,
  lost: readonly string[],
): LabRendering {
  const hosts = { ...deployed.hosts }
  for (const [host, parts] of running) {
    const wanted = target.hosts[host]
    if (wanted === undefined || parts.size === 0) continue
    const groups = wanted.groups.filter((group) => !isServiceOfOtherHosts(group, host, target))
    const known = hosts[host] ?? { ...wanted, services: {}, parts: [], groups: [] }
    hosts[host] = addRunningParts(known, { ...wanted, groups }, parts)
  }
  const others = Object.values(hosts).filter(({ host }) => !lost.includes(host))
  const partIds = new Set(others.flatMap(({ parts }) => parts.map(({ id }) => id)))
  const groupIds = new Set(others.flatMap(({ groups }) => groups.map(({ id }) => id)))
  for (const host of lost) {
    const wanted = target.hosts[host]
    if (wanted === undefined) continue
    const parts = wanted.parts.filter(({ id }) => partIds.has(id))
    hosts[host] = { ...wanted, parts, groups: wanted.groups.filter(({ id }) => groupIds.has(id)) }
  }
  return { ...deployed, hosts: Object.fromEntries(sortedEntries(hosts)) }
}

/** A node's bundle also has the groups of its guests' services. Only those guests show what is deployed of them. */
function isServiceOfOtherHosts({ members }: Group, host: string, { hosts }: LabRendering): boolean {
  if (members.some((member) => member.host === host)) return false
  return members.some((member) => hosts[member.host]?.parts.some(({ id }) => isServicePartOfGroupMember(id, member.id)))
}

function addRunningParts(
  deployed: HostConfigBundle,
  wanted: HostConfigBundle,
  running: ReadonlySet<string>,
): HostConfigBundle {
  const deployedParts = new Set(deployed.parts.map(({ id }) => id))
  const deployedGroups = new Set(deployed.groups.map(({ id }) => id))
  // A group can already be running even if one of its members does not exist yet, for example a new router in a
  // deployed keepalived.
  const isGroupRunning = (id: string) => {
    const memberParts = groupMemberParts(wanted, id)
    const isFound = memberParts.length === 0 || memberParts.some((part) => running.has(part))
    return isFound && memberParts.every((part) => running.has(part) || deployedParts.has(part))
  }
  const parts = [...deployed.parts, ...wanted.parts.filter(({ id }) => running.has(id) && !deployedParts.has(id))]
  const groups = [
    ...deployed.groups,
    ...wanted.groups.filter(({ id }) => !deployedGroups.has(id) && isGroupRunning(id)),
  ]
  return { ...deployed, parts: parts.toSorted((a, b) => (a.id < b.id ? -1 : 1)), groups }
}

/**
 * The service parts that make up the host's member of a group: the parts named after the member or, if there are none,
 * all parts of the member's service.
 */
function groupMemberParts({ host, parts, groups }: HostConfigBundle, group: string): readonly string[] {
  const member = groups.find(({ id }) => id === group)?.members.find((candidate) => candidate.host === host)
  const name = member?.id.slice(0, member.id.indexOf('@')) ?? group
  const named = parts.filter(({ id }) => id === name || id.startsWith(`${name}.`))
  const matching = named.length > 0 ? named : parts.filter(({ service }) => service === name.split('.')[0])
  return matching.map(({ id }) => id)
}

/**
 * A file whose content is up to date also has up-to-date secrets, even if re-encrypting the secrets file changed their
 * ciphertexts. `upToDateFiles` lists such files by host.
 */
export function markKeptFileSecretsUpToDate(
  deployed: LabRendering,
  upToDateFiles: ChangeAssessment['upToDateFiles'],
): LabRendering {
  const hosts = mapValues(deployed.hosts, (bundle, host) => {
    const secretsByPath = new Map((upToDateFiles[host] ?? []).map(({ file }) => [file.path, file.secrets]))
    if (secretsByPath.size === 0) return bundle
    return mapBundleFiles(bundle, (file) => ({ ...file, secrets: secretsByPath.get(file.path) ?? file.secrets }))
  })
  return { ...deployed, hosts }
}

/**
 * Replaces the groups of `services` with their target version on every host that has them, because an administrator
 * applied the change by hand.
 */
export function markGroupChangesAppliedByHand(
  deployed: LabRendering,
  target: LabRendering,
  services: readonly string[],
): LabRendering {
  if (services.length === 0) return deployed
  const isDone = ({ id }: Group) => services.some((service) => id === service || id.startsWith(`${service}.`))
  const hosts = mapValues(deployed.hosts, (bundle, host) => {
    const next = target.hosts[host]?.groups.filter(isDone) ?? []
    return { ...bundle, groups: bundle.groups.map((group) => next.find(({ id }) => id === group.id) ?? group) }
  })
  return { ...deployed, hosts }
}
