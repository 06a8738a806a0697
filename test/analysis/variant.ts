/** A lab of the repository with some of its files changed, read and rendered in memory. */
import { join } from 'node:path'
import type { Lab } from '../../renderers/shared/model/lab.ts'
import { renderers } from '../../renderers/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { Rendering } from '../../scripts/lib/bundle/rendering.ts'
import { define, type Definition } from '../../scripts/lib/definition/definition.ts'
import { readSources, type Source } from '../../scripts/lib/definition/source.ts'
import { packageRoot } from '../../scripts/lib/roots.ts'

/** By path: a file's new text, null where it goes, or what becomes of pieces of it. */
export type Edits = Readonly<Record<string, string | null | readonly (readonly [from: string | RegExp, to: string])[]>>

export interface Variant {
  readonly lab: Lab
  readonly rendering: Rendering
  readonly definition: Definition
}

/** `name`: the folder, "lab" or "test/labs/trio"; else the demo's. Throws where the variant has errors, or where a piece is not there. */
export async function variant(edits: Edits = {}, name = 'scripts/demo/lab'): Promise<Variant> {
  const sources = readSources(join(packageRoot, name))
  const kept = sources.filter(({ path }) => !Object.hasOwn(edits, path))
  const own = Object.entries(edits).flatMap(([path, edit]): readonly Source[] => {
    const before = sources.find((source) => source.path === path)?.text ?? ''
    return edit === null ? [] : [{ path, text: typeof edit === 'string' ? edit : edited(before, edit) }]
  })
  const definition = define([...kept, ...own], 'lab', renderers)
  if (definition.lab === null) throw new Error(definition.problems.map(({ message }) => message).join('; '))
  const { rendering } = renderLab(definition.lab, renderers, {})
  return { lab: definition.lab, rendering, definition }
}

function edited(text: string, pieces: readonly (readonly [from: string | RegExp, to: string])[]): string {
  return pieces.reduce((before, [from, to]) => {
    const after = before.replace(from, to)
    if (after === before) throw new Error(`${String(from)} is not in the file`)
    return after
  }, text)
}
