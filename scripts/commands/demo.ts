/** `quorate demo`: runs the whole workflow on in-process simulated hosts, with the example lab or the user's own. */
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join, relative, resolve } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { runExampleDemo } from '../cli/demo/example-demo.ts'
import { runUserLabDemo } from '../cli/demo/user-lab-demo.ts'
import { printDemoText, type DemoContext } from '../cli/demo/demo-output.ts'
import { resetDemoFolder } from '../cli/demo/demo-folder.ts'
import { compareLabWithBaseRevision } from '../lib/bundle/revisions/compare-with-base.ts'
import { createTerminalColorizer } from '../lib/review/text/paint.ts'
import { readableColumns } from '../lib/wrap-lines.ts'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { joinWithAnd } from '../../renderers/shared/words.ts'
import type { ExitCode } from '../lib/failure.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printJson } from '../cli/print-result.ts'

export interface DemoCommandOptions {
  /** Output folder for the lab, the comment, the site, the bundles, the plan and the report. */
  readonly folder?: string
  /** Folder of the user's own lab. Defaults to the example lab. */
  readonly lab?: string
  /** Also prints the diffs, the plan and every progress event. */
  readonly verbose?: boolean
  readonly json: boolean
}

/** Runs the demo and explains each stage. Returns 0 if everything went as expected. */
export async function runDemoCommand(options: DemoCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const folder = resolve(options.folder ?? 'quorate-demo')
  const userLab =
    options.lab === undefined
      ? null
      : { folder: options.lab, sides: await compareLabWithBaseRevision({ lab: options.lab }, terminal) }
  const lab = await resetDemoFolder(folder, options.lab)
  let report = ''
  const print = (text: string) => {
    report += stripVTControlCharacters(text)
    if (options.json) terminal.note(text)
    else terminal.out(text)
  }
  const { colour } = terminal
  const style = { colour, paint: createTerminalColorizer(colour), columns: readableColumns(terminal.columns) }
  const context = { folder, lab, print, ...style, verbose: options.verbose === true }
  const { isAsExpected, ...deployments } =
    userLab === null ? await runExampleDemo(context) : await runUserLabDemo(context, userLab)
  printResults(context)
  await writeFile(join(folder, 'report.txt'), report)
  const outcomes = { ...deployments, asTold: isAsExpected }
  if (options.json) printJson(terminal, sortKeysDeep({ format: 1, folder, outcomes }))
  return isAsExpected ? 0 : 4
}

const filesToOpen = { 'comment.md': "the pull request's comment", 'site/index.html': "the lab's documentation" }

function printResults(context: DemoContext): void {
  const { folder, print, paint } = context
  const fromHere = relative(process.cwd(), folder) || '.'
  const shown = fromHere.startsWith('..') ? folder : fromHere
  const exists = (name: string) => existsSync(join(folder, name))

  print(`\n${paint('bold', 'Results')}\n`)
  // Not wrapped, so that a path can be clicked or copied.
  for (const [name, title] of Object.entries(filesToOpen))
    if (exists(name)) print(`   ${title.padEnd(28)}${paint('cyan', join(shown, name))}\n`)
  const others = ['report.txt', ...['plan.json', 'bundles/', 'hosts/', 'lab/'].filter(exists)]
  printDemoText(context, `The folder also has ${joinWithAnd(others)}.\n`)
  if (!context.verbose)
    printDemoText(context, 'Add --verbose to see the diffs, the plan and every phase of every step.\n')
}
