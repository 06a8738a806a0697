/** Prepares the removal of the parts and nodes that have left the lab. */
import type { Renderer, PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering, PartManifest } from '../../bundle/rendering.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'

/**
 * For each deployed part that loses files in `target`, takes the removal actions and the files to keep from the current
 * renderer, using the deployed settings. A manifest from an earlier version may not say which files the host still needs.
 */
export function refreshRemovalRules(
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

function mayLoseEssentialFiles({ files }: PartManifest, next: PartManifest | undefined): boolean {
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

function applyRemovalRules(part: PartManifest, current: CurrentPart | undefined): PartManifest {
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
export function addRemovedNodes(target: LabRendering, previous: PerHost<HostConfigBundle>): LabRendering {
  const departing = Object.values(previous)
    .filter(({ host, kind }) => kind === 'node' && !Object.hasOwn(target.hosts, host))
    .map((bundle) => [bundle.host, { ...bundle, leaves: true, services: {}, parts: [], groups: [] } as const] as const)
  if (departing.length === 0) return target
  const hosts = [...Object.entries(target.hosts), ...departing].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return { ...target, hosts: Object.fromEntries(hosts) }
}
