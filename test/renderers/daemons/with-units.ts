import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { Lab } from '../../../renderers/renderer.ts'
import { withFilledFiles } from '../filled-files.ts'
import { inNamespace } from './namespace.ts'
import unitLines from './unit-lines.sh'

/**
 * Runs a script in a namespace, with the functions of unit-lines.sh, and returns the lines that it prints. The script's
 * $1 is the folder with the host's rendered files.
 */
export async function runWithUnitFunctions(
  lab: Lab,
  host: string,
  script: string,
  args: readonly string[] = [],
  run = inNamespace,
): Promise<readonly string[]> {
  let lines: readonly string[] = []
  await withFilledFiles(lab, (folder) => {
    const { status, stdout, stderr } = run(`${unitLines.text}\n${script}`, join(folder, host), ...args)
    assert.is(status, 0, `${stdout}${stderr}`)
    lines = stdout.split('\n').slice(0, -1)
    return Promise.resolve()
  })
  return lines
}
