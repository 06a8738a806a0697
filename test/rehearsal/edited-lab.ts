/** Edits a lab in a folder, as a user would. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { renderers } from '../../renderers/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { renderLabFolder } from '../../scripts/lib/bundle/load-lab.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { withTempFolder } from '../tools/folders.ts'

/** Replaces `from` with `to` in a file of the lab. A null `from` creates the file, and a null `to` deletes it. */
export type LabEdit = readonly [file: string, from: string | null, to: string | null]

export function applyLabEdit(lab: string, [file, from, to]: LabEdit): void {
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

/** Renders one of the repository's labs with these edits. */
export async function renderEdited(
  lab: string,
  edits: readonly LabEdit[],
): Promise<{ readonly lab: Lab; readonly rendering: LabRendering }> {
  return await withTempFolder(async (repository) => {
    const folder = join(repository, 'lab')
    cpSync(join(repositoryRoot, lab), folder, { recursive: true })
    for (const change of edits) applyLabEdit(folder, change)
    const { definition, rendering } = await renderLabFolder(folder, repository, renderers)
    if (definition.lab === null || rendering === null) throw new Error(JSON.stringify(definition.problems))
    return { lab: definition.lab, rendering }
  })
}

/** The Debian release of the rehearsal hosts: 13, unless QUORATE_TWIN_DEBIAN is set. */
const release = process.env['QUORATE_TWIN_DEBIAN'] ?? '13'

/**
 * Returns the edit that sets that release for all hosts of one of the repository's labs, whether or not its lab.yaml
 * names one.
 */
export function debianReleaseEdit(lab: string): LabEdit {
  const [line] = /^debian: .*$/m.exec(readFileSync(join(repositoryRoot, lab, 'lab.yaml'), 'utf8')) ?? []
  // 12 is the default. Stating it would be an error in a lab that places HA guests on Proxmox VE 9.
  const wanted = release === '12' ? '' : `debian: ${release}`
  return line === undefined ? ['lab.yaml', '\nplatform: ', `\n${wanted}\nplatform: `] : ['lab.yaml', line, wanted]
}
