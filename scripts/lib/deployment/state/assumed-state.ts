/**
 * State that is assumed in addition to the hosts' manifests: the parts that run on adopted hosts, and those that lost
 * hosts had.
 */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import type { ChangeAssessment } from './assess.ts'
import type { RunningPartsByHost } from './running-parts.ts'

/**
 * Adds these parts and their groups to the deployed rendering. The result is for planning and probing, and must never
 * be recorded as deployed. It contains only known settings. A lost host is assumed to have those of its target parts
 * that other hosts have too, so that it counts as a missing member.
 */
export function withAssumedParts(
  deployed: Rendering,
  target: Rendering,
  running: RunningPartsByHost,
  lost: readonly string[],
): Rendering {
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
 * ciphertexts. `kept` lists such files by host.
 */
export function withUpToDateSecrets(deployed: Rendering, kept: ChangeAssessment['kept']): Rendering {
  const hosts = Object.entries(deployed.hosts).map(([host, bundle]) => {
    const secretsByPath = new Map((kept[host] ?? []).map(({ file }) => [file.path, file.secrets]))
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
export function withManuallyAppliedGroups(
  deployed: Rendering,
  target: Rendering,
  services: readonly string[],
): Rendering {
  if (services.length === 0) return deployed
  const hosts = Object.entries(deployed.hosts).map(([host, bundle]) => {
    const isDone = (id: string) => services.some((service) => id === service || id.startsWith(`${service}.`))
    const next = target.hosts[host]?.groups.filter(({ id }) => isDone(id)) ?? []
    const groups = bundle.groups.map((group) => next.find(({ id }) => id === group.id) ?? group)
    return [host, { ...bundle, groups }] as const
  })
  return { ...deployed, hosts: Object.fromEntries(hosts) }
}

function adoptedBundles(deployed: PerHost<Bundle>, target: Rendering, running: RunningPartsByHost): PerHost<Bundle> {
  const bundles = [...running].flatMap(([host, parts]) => {
    const targetBundle = target.hosts[host]
    if (targetBundle === undefined || parts.size === 0) return []
    const deployedBundle = deployed[host]
    const deployedParts = new Set(deployedBundle?.parts.map(({ id }) => id))
    // A deployed part may gain a member that does not exist yet, such as another router in the same keepalived.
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
 * The parts behind the host's member of a group. These are the parts named after the member or, if there are none, all
 * parts of the service that its name starts with.
 */
function groupMemberParts({ host, parts, groups }: Bundle, group: string): readonly string[] {
  const member = groups.find(({ id }) => id === group)?.members.find((candidate) => candidate.host === host)
  const name = member?.id.slice(0, member.id.indexOf('@')) ?? group
  const named = parts.filter(({ id }) => id === name || id.startsWith(`${name}.`))
  const matching = named.length > 0 ? named : parts.filter(({ service }) => service === name.split('.')[0])
  return matching.map(({ id }) => id)
}

function filterBundle(
  bundle: Bundle,
  hasPart: (part: Bundle['parts'][number]) => boolean,
  hasGroup: (id: string) => boolean,
) {
  return { ...bundle, parts: bundle.parts.filter(hasPart), groups: bundle.groups.filter(({ id }) => hasGroup(id)) }
}

function byHost(bundles: readonly Bundle[]): PerHost<Bundle> {
  return Object.fromEntries(bundles.map((bundle) => [bundle.host, bundle]))
}
