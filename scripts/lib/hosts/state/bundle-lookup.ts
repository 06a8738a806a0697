/** Finds and maps the files and parts of a host's bundle. */
import type { HostConfigBundle, ManagedFileMetadata, ServicePartManifest } from '../../bundle/rendering.ts'
import { isSamePathIgnoringGuestNode } from '../../../../renderers/shared/guests/config-path.ts'

/** Absent for a host that is not in the lab, and null for one that has no manifest. */
type Bundle = HostConfigBundle | null | undefined

export function filesOfBundle(bundle: Bundle): readonly ManagedFileMetadata[] {
  return bundle?.parts.flatMap(({ files }) => files) ?? []
}

export function findBundleFileByPath(bundle: Bundle, path: string): ManagedFileMetadata | null {
  for (const { files } of bundle?.parts ?? [])
    for (const file of files) if (isSamePathIgnoringGuestNode(file.path, path)) return file
  return null
}

export function findBundleServicePartById(bundle: Bundle, id: string): ServicePartManifest | undefined {
  return bundle?.parts.find((part) => part.id === id)
}

export function mapBundleFiles(
  bundle: HostConfigBundle,
  map: (file: ManagedFileMetadata) => ManagedFileMetadata,
): HostConfigBundle {
  return { ...bundle, parts: bundle.parts.map((part) => ({ ...part, files: part.files.map(map) })) }
}
