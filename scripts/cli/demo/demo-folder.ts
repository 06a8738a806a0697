/** The demo's folder. It has a copy of the lab, so that the demo can edit it without touching the user's files. */
import { spawnSync } from 'node:child_process'
import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { createTwoFilesPatch } from 'diff'
import type { Renderer } from '../../../renderers/renderer.ts'
import { loadValidLabOrThrow, renderLabFolder, type ValidLab } from '../../lib/bundle/load-lab.ts'
import { failed } from '../../lib/failure.ts'
import { quoratePackageRoot } from '../../lib/roots.ts'
import { writeLabSite } from '../lab-site.ts'
import type { DemoContext } from './demo-output.ts'

/** Marks a folder as created by the demo, so that the next run may empty it. */
const markerFile = '.quorate-demo'
const markerText = 'Written by "quorate demo", which deletes everything in this folder when it runs again.\n'
const exampleLab = join(quoratePackageRoot, 'docs/examples/demo')

export interface DemoLabEdit {
  /** Relative to the lab's folder. */
  readonly file: string
  readonly from: string
  readonly to: string
}

/**
 * Empties `folder` and copies a lab, by default the example lab, to `folder/lab`. Throws a FailureError (exit 2) if the
 * folder has files that are not from a demo.
 */
export async function resetDemoFolder(folder: string, from = exampleLab): Promise<string> {
  await mkdir(folder, { recursive: true })
  const entries = (await readdir(folder)).toSorted()
  if (entries.length > 0 && !entries.includes(markerFile))
    throw failed('folder-not-empty', folder, {
      what: `the demo would delete everything in this folder, which contains other files such as "${entries[0]}"`,
      now: 'nothing was changed',
      next: 'choose another folder: quorate demo --folder DIR',
      exit: 2,
    })
  // A simulated node that was left without quorum has a read-only /etc/pve.
  spawnSync('chmod', ['-R', 'u+rwX', folder])
  for (const name of entries.filter((entry) => entry !== markerFile)) await rm(join(folder, name), { recursive: true })
  await writeFile(join(folder, markerFile), markerText)
  const lab = join(folder, 'lab')
  await cp(from, lab, { recursive: true })
  return lab
}

export function loadDemoLab({ lab, folder, print }: DemoContext, renderers: readonly Renderer[]): Promise<ValidLab> {
  return loadValidLabOrThrow(lab, folder, renderers, { note: print, colour: false, warnings: false })
}

/** Describes the copy as it is now. */
export async function saveSite({ folder, lab }: DemoContext, renderers: readonly Renderer[]): Promise<void> {
  const { sources, definition, rendering } = await renderLabFolder(lab, folder, renderers)
  if (definition.lab === null || rendering === null) return
  const loaded = { sources, definition, rendering, lab: definition.lab, repoRoot: folder, renderers }
  await writeLabSite(loaded, { revision: null, live: null, plan: null, rehearsal: null }, join(folder, 'site'))
}

/** Applies the edits and returns the changed lines in diff style, without context. */
export async function applyDemoEdits(lab: string, edits: readonly DemoLabEdit[]): Promise<string> {
  const diffs = []
  for (const { file, from, to } of edits) {
    const path = join(lab, file)
    const before = await readFile(path, 'utf8')
    if (before.split(from).length !== 2)
      throw new Error(`${file} of the example lab does not contain ${JSON.stringify(from)} exactly once`)
    const after = before.replace(from, () => to)
    await writeFile(path, after)
    diffs.push(`lab/${file}\n${changedLines(before, after)}`)
  }
  return diffs.join('')
}

/** Creates a file in the lab, and returns its lines in diff style. */
export async function addDemoFile(lab: string, file: string, text: string): Promise<string> {
  await mkdir(dirname(join(lab, file)), { recursive: true })
  await writeFile(join(lab, file), text)
  return `lab/${file}\n${text.replaceAll(/^(?=.)/gm, '  + ')}`
}

function changedLines(before: string, after: string): string {
  const patch = createTwoFilesPatch('', '', before, after, '', '', { context: 0 })
  const lines = patch.split('\n').filter((line) => /^[-+](?!--|\+\+)/.test(line))
  return lines.map((line) => `  ${line}\n`).join('')
}
