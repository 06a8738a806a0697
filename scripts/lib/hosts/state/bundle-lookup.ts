import { isSamePathIgnoringGuestNode } from '../../../../renderers/shared/guests/config-path.ts'
import type { HostConfigBundle, ManagedFileMetadata, ServicePartManifest } from '../../bundle/rendering.ts'

/** Returns null if the bundle has no file at that path. */
export function findBundleFileByPath(bundle: HostConfigBundle, path: string): ManagedFileMetadata | null {
  return (
    bundle.parts.flatMap((part) => part.files.filter((file) => isSamePathIgnoringGuestNode(file.path, path)))[0] ?? null
  )
}

export function findBundleServicePartById(
  bundle: HostConfigBundle | undefined,
  id: string,
): ServicePartManifest | undefined {
  return bundle?.parts.find((part) => part.id === id)
}

export function mapBundleFiles(
  bundle: HostConfigBundle,
  map: (file: ManagedFileMetadata) => ManagedFileMetadata,
): HostConfigBundle {
  return { ...bundle, parts: bundle.parts.map((part) => ({ ...part, files: part.files.map(map) })) }
}
