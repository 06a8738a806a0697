/** An import whose secrets cannot all be encrypted: the files with the others are left to their hosts, so that the lab needs no secret for them. */
import { foundFolder, type Id } from '../../../../renderers/renderer.ts'
import type { Source } from '../../definition/source.ts'
import type { Inventory } from '../inventory.ts'

/** `unset`: secrets that have no place in the lab. `emptied`: those of its files that are others than before. */
export function withoutSecrets(
  inventory: Inventory,
  unset: readonly Id[],
): { readonly inventory: Inventory; readonly emptied: readonly Source[] } {
  const { rendering, sources, files, left } = inventory
  const found = Object.values(rendering.hosts).flatMap(({ host, parts }) =>
    parts.flatMap((part) =>
      part.files.flatMap(({ path, secrets }) => {
        const id = unset.find((one) => Object.hasOwn(secrets, one))
        return id === undefined ? [] : [{ host, path, why: `it contains the secret "${id}", which was not encrypted` }]
      }),
    ),
  )
  const emptied = found.map(({ host, path }) => ({ path: `${foundFolder}${host}${path}`, text: '' }))
  const paths = new Set(emptied.map(({ path }) => path))
  const isLeft = ({ host, path }: { readonly host: string; readonly path: string }) =>
    paths.has(`${foundFolder}${host}${path}`)
  const all = [...sources.filter(({ path }) => !paths.has(path)), ...emptied]
  return {
    emptied,
    inventory: {
      ...inventory,
      sources: all.toSorted((a, b) => (a.path < b.path ? -1 : 1)),
      files: files.filter((file) => !isLeft(file)),
      left: [...left, ...found],
    },
  }
}
