import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { runCheckCommand } from '../../../scripts/commands/check.ts'
import type { Problem } from '../../../scripts/lib/definition/problem.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { applyEdits, type Edits } from './mistake.ts'

/** Returns the problems that `quorate check` reports. */
export function checkLab(edits: Edits): Promise<readonly Problem[]> {
  return withTempFolder(async (folder) => {
    const lab = join(folder, 'lab')
    for (const { path, text } of labValuesToSources(applyEdits(edits))) {
      mkdirSync(dirname(join(lab, path)), { recursive: true })
      writeFileSync(join(lab, path), text)
    }
    const { printed, terminal } = recordingTerminal()
    await runCheckCommand({ lab, json: true }, terminal)
    return (JSON.parse(printed.out) as { problems: readonly Problem[] }).problems
  })
}
