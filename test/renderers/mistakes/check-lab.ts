import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { runCheckCommand } from '../../../scripts/commands/check.ts'
import type { Problem } from '../../../scripts/lib/definition/problem.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { applyEdits, type Edits } from './mistake.ts'
import { renderers } from '../../../renderers/index.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'
import { acceptDocumentationValues } from '../../../scripts/lib/definition/rules/example-values.ts'

/** Returns the problems that `quorate check` reports, for a lab that accepts its documentation names and addresses. */
export function checkLab(edits: Edits): Promise<readonly Problem[]> {
  return withTempFolder(async (folder) => {
    const lab = join(folder, 'lab')
    const sources = labValuesToSources(applyEdits(edits))
    const definition = parseAndValidateLab(sources, 'lab', renderers, { isLenient: true })
    for (const { path, text } of acceptDocumentationValues(sources, definition, 'A test')) {
      mkdirSync(dirname(join(lab, path)), { recursive: true })
      writeFileSync(join(lab, path), text)
    }
    const { printed, terminal } = recordingTerminal()
    await runCheckCommand({ lab, json: true }, terminal)
    return (JSON.parse(printed.out) as { problems: readonly Problem[] }).problems
  })
}
