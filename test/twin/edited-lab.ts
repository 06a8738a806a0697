/** A lab in a folder, changed as a person changes it. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { renderers } from '../../renderers/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { renderFolder } from '../../scripts/lib/bundle/lab-rendering.ts'
import type { Rendering } from '../../scripts/lib/bundle/rendering.ts'
import { top } from '../house/source-tree.ts'
import { inFolder } from '../tools/folders.ts'

/** In a file of the lab: text and what takes its place. Without a text before, the file comes; without one after, it goes. */
export type Edit = readonly [file: string, from: string | null, to: string | null]

export function edit(lab: string, [file, from, to]: Edit): void {
  const path = join(lab, file)
  if (to === null) return rmSync(path)
  if (from === null) {
    mkdirSync(dirname(path), { recursive: true })
    return writeFileSync(path, to, { flag: 'wx' })
  }
  const before = readFileSync(path, 'utf8')
  if (!before.includes(from)) throw new Error(`${file} does not hold "${from}"`)
  writeFileSync(
    path,
    before.replace(from, () => to),
  )
}

/** A lab of this repository with some edits, rendered. */
export async function renderEdited(
  lab: string,
  edits: readonly Edit[],
): Promise<{ readonly lab: Lab; readonly rendering: Rendering }> {
  return await inFolder(async (repository) => {
    const folder = join(repository, 'lab')
    cpSync(join(top, lab), folder, { recursive: true })
    for (const one of edits) edit(folder, one)
    const { definition, rendering } = await renderFolder(folder, repository, renderers)
    if (definition.lab === null || rendering === null) throw new Error(JSON.stringify(definition.problems))
    return { lab: definition.lab, rendering }
  })
}

/** What the machines of rehearsals run: 13, or what QUORATE_TWIN_DEBIAN says. */
const release = process.env['QUORATE_TWIN_DEBIAN'] ?? '13'

/** Has all hosts of a lab of this repository run that release, whatever its lab.yaml says or does not say. */
export function onRelease(lab: string): Edit {
  const [said] = /^debian: .*$/m.exec(readFileSync(join(top, lab, 'lab.yaml'), 'utf8')) ?? []
  return said === undefined
    ? ['lab.yaml', '\nplatform: ', `\ndebian: ${release}\nplatform: `]
    : ['lab.yaml', said, `debian: ${release}`]
}
