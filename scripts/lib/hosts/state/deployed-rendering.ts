/** Rebuilds the deployed state from the hosts' manifests, and prepares the removal of what has left the lab. */
import type { Renderer, PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering, ServicePartManifest } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { unique, mapValues } from '../../../../renderers/shared/collections.ts'
import type { HostFacts } from './facts.ts'

/** Hosts that were never deployed are omitted. `contents` is empty, because manifests do not include file contents. */
export function rebuildDeployedStateFromManifests(lab: string, facts: Iterable<HostFacts>): LabRendering {
  const manifests = new Map<string, HostConfigBundle>()
  for (const { host, manifest } of facts) if (manifest !== null) manifests.set(host, manifest)
  refuseOtherLabName(lab, manifests)
  for (const [host, manifest] of manifests) validateManifest(lab, host, manifest)
  return { format: 1, lab, hosts: Object.fromEntries(manifests), contents: {}, secrets: {} }
}

/** The manifests cannot show whether the lab was renamed or a different lab is deploying to these hosts. */
function refuseOtherLabName(lab: string, manifests: ReadonlyMap<string, HostConfigBundle>): void {
  const [old, ...others] = unique([...manifests.values()].map((manifest) => manifest.lab))
  if (old === undefined || old === lab || others.length > 0) return
  const hosts = [...manifests.keys()]
  throw refused('foreign-lab', 'lab.yaml: name', {
    what: `${hosts.join(', ')} ${inflect(hosts, 'belongs', 'belong')} to the lab "${old}", but this lab is called "${lab}"`,
    next: `if "${old}" is the old name of this lab, run quorate release ${hosts.join(' ')} --apply, then quorate deploy --apply, which adopts the hosts as they are; otherwise, correct the hosts' addresses`,
  })
}

function validateManifest(lab: string, host: string, manifest: HostConfigBundle): void {
  if (manifest.format === 1 && manifest.host === host && manifest.lab === lab) return
  throw refused('foreign-manifest', `${host}:/var/lib/quorate/manifest.json`, {
    what: `${host} has a manifest for host "${manifest.host}" in lab "${manifest.lab}" (format ${String(manifest.format)}), not for "${host}" in "${lab}"`,
    next: 'check that the address belongs to the right host, and whether another lab or a newer version of quorate deploys to it',
  })
}

/**
 * For each deployed part that loses files in `target`, takes the removal actions and the files to keep from the current
 * renderer, using the deployed settings. A manifest from an earlier version may not say which files the host still needs.
 */
export function refreshServicePartRemovalRules(
  deployed: LabRendering,
  target: LabRendering,
  renderers: readonly Renderer[],
): LabRendering {
  const hosts = mapValues(deployed.hosts, (bundle, host) => {
    const next = new Map(target.hosts[host]?.parts.map((part) => [part.id, part]))
    const leaving = bundle.parts.filter((part) => mayLoseEssentialFiles(part, next.get(part.id)))
    if (leaving.length === 0) return bundle
    const affected = renderers.filter(({ service }) => leaving.some((part) => part.service === service))
    const current = new Map(affected.flatMap((each) => renderCurrentParts(bundle, each)).map((part) => [part.id, part]))
    const parts = bundle.parts.map((part) =>
      leaving.includes(part) ? applyRemovalRules(part, current.get(part.id)) : part,
    )
    return { ...bundle, parts }
  })
  return { ...deployed, hosts }
}

function mayLoseEssentialFiles({ files }: ServicePartManifest, next: ServicePartManifest | undefined): boolean {
  if (next === undefined) return true
  const essential = files.filter(({ stays }) => stays !== undefined)
  const remaining = new Set(essential.length === 0 ? [] : next.files.map(({ path }) => path))
  return essential.some(({ path }) => !remaining.has(path))
}

type CurrentPart = ReturnType<Renderer['parts']>[number]

/** The parts as the current renderer produces them. */
function renderCurrentParts({ host, services }: HostConfigBundle, renderer: Renderer): readonly CurrentPart[] {
  if (!Object.hasOwn(services, renderer.service)) return []
  try {
    return renderer.parts(host, services[renderer.service]?.settings ?? null)
  } catch {
    // Settings from another version may have a different shape. The manifest's own rules are then used.
    return []
  }
}

function applyRemovalRules(part: ServicePartManifest, current: CurrentPart | undefined): ServicePartManifest {
  if (current === undefined) return part
  const currentFiles = new Map(current.files.map((file) => [file.path, file]))
  const files = part.files.map((file) => {
    const { stays = file.stays, removal } = currentFiles.get(file.path) ?? {}
    return stays === undefined ? file : { ...file, stays, ...(removal !== undefined && { removal }) }
  })
  const { onRemove, afterwards } = current
  return { ...part, onRemove, files, ...(afterwards !== undefined && { afterwards }) }
}

export function listHostsWithManagedFiles(previous: PerHost<HostConfigBundle>): readonly string[] {
  return Object.values(previous)
    .filter(({ parts }) => parts.length > 0)
    .map(({ host }) => host)
}

/**
 * Adds an empty bundle to the target for each node that exists only in the previous lab, so that it is deployed to one
 * last time. If such a node is unreachable it must be declared lost (--without), because the other nodes' files may
 * still count its votes. Removed guests are not contacted, and their owner has to destroy them.
 */
export function addEmptyBundlesForRemovedNodes(
  target: LabRendering,
  previous: PerHost<HostConfigBundle>,
): LabRendering {
  const departing = Object.values(previous)
    .filter(({ host, kind }) => kind === 'node' && !Object.hasOwn(target.hosts, host))
    .map((bundle) => [bundle.host, { ...bundle, leaves: true, services: {}, parts: [], groups: [] } as const] as const)
  if (departing.length === 0) return target
  const hosts = [...Object.entries(target.hosts), ...departing].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return { ...target, hosts: Object.fromEntries(hosts) }
}
