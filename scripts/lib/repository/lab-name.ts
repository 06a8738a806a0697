import { basename } from 'node:path'

/** Derives the default lab name from the folder's name, keeping as much as is valid in a lab name. */
export function defaultLabName(folder: string): string {
  const words =
    basename(folder)
      .toLowerCase()
      .match(/[a-z0-9]+/g) ?? []
  const name = words
    .join('-')
    .replace(/^[0-9-]+/, '')
    .slice(0, 32)
  return name === '' ? 'lab' : name.replace(/-$/, '')
}
