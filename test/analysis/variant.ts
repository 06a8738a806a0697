/** Loads and renders one of the repository's labs in memory, with some of its files changed. */
import { join } from 'node:path'
import type { Lab } from '../../renderers/shared/model/lab.ts'
import { renderers } from '../../renderers/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { parseAndValidateLab, type LabDefinition } from '../../scripts/lib/definition/definition.ts'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'

/** By path: the file's new text, null to delete the file, or a list of replacements. */
export type VariantEdits = Readonly<
  Record<string, string | null | readonly (readonly [from: string | RegExp, to: string])[]>
>

export interface LabVariant {
  readonly lab: Lab
  readonly rendering: LabRendering
  readonly definition: LabDefinition
}

/**
 * `name` is the lab's folder, such as "lab" or "test/labs/trio", and defaults to the demo lab. Throws if the variant
 * has errors or a replacement does not match.
 */
export async function renderVariant(edits: VariantEdits = {}, name = 'docs/examples/demo'): Promise<LabVariant> {
  const sources = readLabSourceFiles(join(quoratePackageRoot, name))
  const unchanged = sources.filter(({ path }) => !Object.hasOwn(edits, path))
  const editedSources = Object.entries(edits).flatMap(([path, edit]): readonly LabSourceFile[] => {
    const before = sources.find((source) => source.path === path)?.text ?? ''
    return edit === null ? [] : [{ path, text: typeof edit === 'string' ? edit : applyReplacements(before, edit) }]
  })
  const definition = parseAndValidateLab([...unchanged, ...editedSources], 'lab', renderers)
  if (definition.lab === null) throw new Error(definition.problems.map(({ message }) => message).join('; '))
  const { rendering } = renderLab(definition.lab, renderers, {})
  return { lab: definition.lab, rendering, definition }
}

function applyReplacements(
  text: string,
  replacements: readonly (readonly [from: string | RegExp, to: string])[],
): string {
  return replacements.reduce((before, [from, to]) => {
    const after = before.replace(from, to)
    if (after === before) throw new Error(`${String(from)} is not in the file`)
    return after
  }, text)
}
