/** Finds and maps the files and parts of a host's bundle. */
import type { HostConfigBundle, FileManifest, PartManifest } from '../../bundle/rendering.ts'
import { isSamePathIgnoringGuestNode } from '../../../../renderers/shared/guests/config-path.ts'

/** Absent for a host that is not in the lab, and null for one that has no manifest. */
type Bundle = HostConfigBundle | null | undefined

export function filesOfBundle(bundle: Bundle): readonly FileManifest[] {
  return bundle?.parts.flatMap(({ files }) => files) ?? []
}

export function findBundleFile(bundle: Bundle, path: string): FileManifest | null {
  for (const { files } of bundle?.parts ?? [])
    for (const file of files) if (isSamePathIgnoringGuestNode(file.path, path)) return file
  return null
}

export function findBundlePart(bundle: Bundle, id: string): PartManifest | undefined {
  return bundle?.parts.find((part) => part.id === id)
}

export function mapBundleFiles(bundle: HostConfigBundle, map: (file: FileManifest) => FileManifest): HostConfigBundle {
  return { ...bundle, parts: bundle.parts.map((part) => ({ ...part, files: part.files.map(map) })) }
}
