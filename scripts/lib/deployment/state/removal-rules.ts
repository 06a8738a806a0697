/**
 * Updates the removal rules of parts that are about to be removed, because a manifest from an earlier version may not
 * say which files the host still needs.
 */
import type { Renderer } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, ServicePartManifest, LabRendering } from '../../bundle/rendering.ts'

/**
 * For each deployed part that is not in `target`, takes the removal actions and the files to keep from the current
 * renderer, using the deployed settings.
 */
export function refreshServicePartRemovalRules(
  deployed: LabRendering,
  target: LabRendering,
  renderers: readonly Renderer[],
): LabRendering {
  const hosts = Object.entries(deployed.hosts).map(([host, bundle]) => {
    const remaining = new Set(target.hosts[host]?.parts.map(({ id }) => id))
    const leaving = bundle.parts.filter(({ id }) => !remaining.has(id))
    if (leaving.length === 0) return [host, bundle] as const
    const currentParts = renderCurrentParts(bundle, new Set(leaving.map(({ service }) => service)), renderers)
    const parts = bundle.parts.map((part) =>
      remaining.has(part.id) ? part : applyRemovalRules(part, currentParts.get(part.id)),
    )
    return [host, { ...bundle, parts }] as const
  })
  return { ...deployed, hosts: Object.fromEntries(hosts) }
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
  const staysByPath = new Map(current.files.map(({ path, stays }) => [path, stays]))
  const files = part.files.map((file) => {
    const stays = staysByPath.get(file.path) ?? file.stays
    return stays === undefined ? file : { ...file, stays }
  })
  const { onRemove, afterwards } = current
  return { ...part, onRemove, files, ...(afterwards === undefined ? {} : { afterwards }) }
}
