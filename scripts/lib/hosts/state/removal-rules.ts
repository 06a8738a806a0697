/**
 * Updates the removal rules of parts that are about to be removed, because a manifest from an earlier version may not
 * say which files the host still needs.
 */
import type { Renderer } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, ServicePartManifest, LabRendering } from '../../bundle/rendering.ts'

/**
 * For each deployed part that loses files in `target`, takes the removal actions and the files to keep from the current
 * renderer, using the deployed settings.
 */
export function refreshServicePartRemovalRules(
  deployed: LabRendering,
  target: LabRendering,
  renderers: readonly Renderer[],
): LabRendering {
  const hosts = Object.entries(deployed.hosts).map(([host, bundle]) => {
    const next = new Map(target.hosts[host]?.parts.map((part) => [part.id, part]))
    const leaving = bundle.parts.filter((part) => mayLoseEssentialFiles(part, next.get(part.id)))
    if (leaving.length === 0) return [host, bundle] as const
    const currentParts = renderCurrentParts(bundle, new Set(leaving.map(({ service }) => service)), renderers)
    const parts = bundle.parts.map((part) =>
      leaving.includes(part) ? applyRemovalRules(part, currentParts.get(part.id)) : part,
    )
    return [host, { ...bundle, parts }] as const
  })
  return { ...deployed, hosts: Object.fromEntries(hosts) }
}

function mayLoseEssentialFiles({ files }: ServicePartManifest, next: ServicePartManifest | undefined): boolean {
  if (next === undefined) return true
  const essential = files.filter(({ stays }) => stays !== undefined)
  const remaining = new Set(essential.length === 0 ? [] : next.files.map(({ path }) => path))
  return essential.some(({ path }) => !remaining.has(path))
}

type CurrentPart = ReturnType<Renderer['parts']>[number]

/** The parts as the current renderers produce them, by ID. */
function renderCurrentParts(
  { host, services }: HostConfigBundle,
  leaving: ReadonlySet<string>,
  renderers: readonly Renderer[],
): ReadonlyMap<string, CurrentPart> {
  const affected = renderers.filter(({ service }) => leaving.has(service) && Object.hasOwn(services, service))
  const parts = affected.flatMap((renderer) => {
    try {
      return renderer.parts(host, services[renderer.service]?.settings ?? null)
    } catch {
      // Settings from another version may have a different shape. The manifest's own rules are then used.
      return []
    }
  })
  return new Map(parts.map((part) => [part.id, part]))
}

function applyRemovalRules(part: ServicePartManifest, current: CurrentPart | undefined): ServicePartManifest {
  if (current === undefined) return part
  const currentFiles = new Map(current.files.map((file) => [file.path, file]))
  const files = part.files.map((file) => {
    const { stays = file.stays, removal } = currentFiles.get(file.path) ?? {}
    return stays === undefined ? file : { ...file, stays, ...(removal === undefined ? {} : { removal }) }
  })
  const { onRemove, afterwards } = current
  return { ...part, onRemove, files, ...(afterwards === undefined ? {} : { afterwards }) }
}
