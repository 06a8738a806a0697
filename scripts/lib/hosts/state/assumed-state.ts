/**
 * Adds state that no manifest records: the service parts that already ran on a host before quorate managed it, and
 * those of hosts that were declared lost.
 */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import type { PendingFileChangeAssessment } from './assess.ts'
import type { RunningServicePartsByHost } from './running-parts.ts'

/**
 * Adds the assumed service parts and their availability groups to the deployed rendering. The result contains only
 * known settings. It is for planning and probing, and must never be recorded as deployed. A lost host is assumed to run
 * each of its target parts that another host also has, so that the host counts as a missing group member.
 */
export function addAssumedServiceParts(
  deployed: LabRendering,
  target: LabRendering,
  running: RunningServicePartsByHost,
  lost: readonly string[],
): LabRendering {
  const present = { ...deployed.hosts, ...adoptedBundles(deployed.hosts, target, running) }
  const others = Object.values(present).filter(({ host }) => !lost.includes(host))
  const parts = new Set(others.flatMap((bundle) => bundle.parts.map(({ id }) => id)))
  const groups = new Set(others.flatMap((bundle) => bundle.groups.map(({ id }) => id)))
  const lostBundles = lost.flatMap((host) => {
    const bundle = target.hosts[host]
    return bundle === undefined
      ? []
      : [
          filterBundle(
            bundle,
            ({ id }) => parts.has(id),
            (id) => groups.has(id),
          ),
        ]
  })
  const hosts = { ...present, ...byHost(lostBundles) }
  return { ...deployed, hosts: Object.fromEntries(Object.entries(hosts).toSorted(([a], [b]) => (a < b ? -1 : 1))) }
}

/**
 * A file whose content is up to date also has up-to-date secrets, even if re-encrypting the secrets file changed their
 * ciphertexts. `upToDateFiles` lists such files by host.
 */
export function markKeptFileSecretsUpToDate(
  deployed: LabRendering,
  upToDateFiles: PendingFileChangeAssessment['upToDateFiles'],
): LabRendering {
  const hosts = Object.entries(deployed.hosts).map(([host, bundle]) => {
    const secretsByPath = new Map((upToDateFiles[host] ?? []).map(({ file }) => [file.path, file.secrets]))
    const parts = bundle.parts.map((part) => ({
      ...part,
      files: part.files.map((file) => ({ ...file, secrets: secretsByPath.get(file.path) ?? file.secrets })),
    }))
    return [host, secretsByPath.size === 0 ? bundle : { ...bundle, parts }] as const
  })
  return { ...deployed, hosts: Object.fromEntries(hosts) }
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
  const hosts = Object.entries(deployed.hosts).map(([host, bundle]) => {
    const isDone = (id: string) => services.some((service) => id === service || id.startsWith(`${service}.`))
    const next = target.hosts[host]?.groups.filter(({ id }) => isDone(id)) ?? []
    const groups = bundle.groups.map((group) => next.find(({ id }) => id === group.id) ?? group)
    return [host, { ...bundle, groups }] as const
  })
  return { ...deployed, hosts: Object.fromEntries(hosts) }
}

function adoptedBundles(
  deployed: PerHost<HostConfigBundle>,
  target: LabRendering,
  running: RunningServicePartsByHost,
): PerHost<HostConfigBundle> {
  const bundles = [...running].flatMap(([host, parts]) => {
    const targetBundle = target.hosts[host]
    if (targetBundle === undefined || parts.size === 0) return []
    const deployedBundle = deployed[host]
    const deployedParts = new Set(deployedBundle?.parts.map(({ id }) => id))
    // A group can already be running even if one of its members does not exist yet, for example a new router in a
    // deployed keepalived.
    const isGroupRunning = (id: string) => {
      const memberParts = groupMemberParts(targetBundle, id)
      const isFound = memberParts.length === 0 || memberParts.some((part) => parts.has(part))
      return isFound && memberParts.every((part) => parts.has(part) || deployedParts.has(part))
    }
    const additions = filterBundle(targetBundle, ({ id }) => parts.has(id) && !deployedParts.has(id), isGroupRunning)
    const groups = new Set(deployedBundle?.groups.map(({ id }) => id))
    return {
      ...(deployedBundle ?? { ...additions, services: {} }),
      parts: [...(deployedBundle?.parts ?? []), ...additions.parts].toSorted((a, b) => (a.id < b.id ? -1 : 1)),
      groups: [...(deployedBundle?.groups ?? []), ...additions.groups.filter(({ id }) => !groups.has(id))],
    }
  })
  return byHost(bundles)
}

/**
 * The service parts that make up the host's member of a group: the parts named after the member or, if there are none,
 * all parts of the member's service.
 */
function groupMemberParts({ host, parts, groups }: HostConfigBundle, group: string): readonly string[] {
  const member = groups.find(({ id }) => id === group)?.members.find((candidate) => candidate.host === host)
  const name = member?.id.slice(0, member.id.indexOf('@')) ?? group
  const matchingParts = parts.filter(({ id }) => id === name || id.startsWith(`${name}.`))
  const matching =
    matchingParts.length > 0 ? matchingParts : parts.filter(({ service }) => service === name.split('.')[0])
  return matching.map(({ id }) => id)
}

function filterBundle(
  bundle: HostConfigBundle,
  hasPart: (part: HostConfigBundle['parts'][number]) => boolean,
  hasGroup: (id: string) => boolean,
) {
  return { ...bundle, parts: bundle.parts.filter(hasPart), groups: bundle.groups.filter(({ id }) => hasGroup(id)) }
}

function byHost(bundles: readonly HostConfigBundle[]): PerHost<HostConfigBundle> {
  return Object.fromEntries(bundles.map((bundle) => [bundle.host, bundle]))
}
