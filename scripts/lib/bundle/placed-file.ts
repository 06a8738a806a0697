/** A bundle's files by path, to be asked for very many of them. */
import type { Bundle, FileManifest } from './rendering.ts'

export interface PlacedFile {
  readonly file: FileManifest
  readonly service: string
  readonly part: string
}

/** None where there is no bundle. */
export function placedFiles(bundle: Bundle | undefined): ReadonlyMap<string, PlacedFile> {
  const files = new Map<string, PlacedFile>()
  for (const part of bundle?.parts ?? []) {
    for (const file of part.files) files.set(file.path, { file, service: part.service, part: part.id })
  }
  return files
}

/** Of bundles with more files than `few`, which nobody changes. To keep them of thousands of small ones would take more memory than it saves time. */
const known = new WeakMap<Bundle, ReadonlyMap<string, PlacedFile>>()
const few = 64

/** One of them. */
export function placedFile(bundle: Bundle | undefined, path: string): PlacedFile | undefined {
  if (bundle === undefined) return undefined
  const files = known.get(bundle) ?? placedFiles(bundle)
  if (files.size > few) known.set(bundle, files)
  return files.get(path)
}
