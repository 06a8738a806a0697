import { isSameFilePath } from '../../bundle/guest-config.ts'
import type { Bundle, FileManifest, PartManifest } from '../../bundle/rendering.ts'

/** Returns null if the bundle has no file at that path. */
export function findFileManifest(bundle: Bundle, path: string): FileManifest | null {
  return bundle.parts.flatMap((part) => part.files.filter((file) => isSameFilePath(file.path, path)))[0] ?? null
}

export function findPartManifest(bundle: Bundle | undefined, id: string): PartManifest | undefined {
  return bundle?.parts.find((part) => part.id === id)
}
