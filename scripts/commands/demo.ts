/** `quorate demo`: runs the whole workflow on in-process simulated hosts, with the example lab or the user's own. */
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join, relative, resolve } from 'node:path'
import { runUserLabDemo, runExampleDemo } from '../cli/demo/scenarios.ts'
import { resetDemoFolder } from '../cli/demo/demo-folder.ts'
import { compareLabWithBaseRevision } from '../lib/bundle/revisions/compare-with-base.ts'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import type { ExitCode } from '../lib/failure.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printJson } from '../cli/print-result.ts'

export interface DemoCommandOptions {
  /** Output folder for the lab, the bundles, the plan and the report. */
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
  const userLab = options.lab === undefined ? null : await compareLabWithBaseRevision({ lab: options.lab }, terminal)
  const lab = await resetDemoFolder(folder, options.lab)
  let report = ''
  const print = (text: string) => {
    report += text
    if (options.json) terminal.note(text)
    else terminal.out(text)
  }
  const context = { folder, lab, print, columns: terminal.columns, verbose: options.verbose === true }
  const { isAsExpected, ...deployments } =
    userLab === null ? await runExampleDemo(context) : await runUserLabDemo(context, userLab)
  print(`\nResults in ${relative(process.cwd(), folder) || '.'}:\n${describeFolder(folder)}`)
  if (!context.verbose) print('Add --verbose to see the diffs, the plan and every phase of every step.\n')
  await writeFile(join(folder, 'report.txt'), report)
  const outcomes = { ...deployments, asTold: isAsExpected }
  if (options.json) printJson(terminal, sortKeysDeep({ format: 1, folder, outcomes }))
  return isAsExpected ? 0 : 4
}

function describeFolder(folder: string): string {
  const plan = existsSync(join(folder, 'plan.json')) ? '   plan.json   the rollout of the change\n' : ''
  return `   report.txt  this report
${plan}   bundles/    the rendered files
   hosts/      the simulated hosts' files
   lab/        the lab that was deployed
`
}
