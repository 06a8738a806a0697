/**
 * `quorate upgrade`: updates the repository's workflows and lab files to the installed version of quorate. Contacts no
 * host.
 */
import { resolve } from 'node:path'
import { sanitizeForDisplay } from '../lib/definition/display-value.ts'
import type { ExitCode } from '../lib/failure.ts'
import { upgradeLabRepoToInstalledVersion, type LabRepoUpgradeResult } from '../lib/repository/upgrade-repository.ts'
import { findRepoRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { printResult } from '../cli/print-result.ts'

export type RepositoryUpgradeOptions = LabCommandOptions

/** Prints the updated files. On a FailureError (exit 2), nothing was written. */
export async function runRepositoryUpgradeCommand(
  options: RepositoryUpgradeOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const upgraded = await upgradeLabRepoToInstalledVersion(findRepoRoot(lab), lab)
  return printResult(terminal, options.json && buildUpgradeJsonOutput(upgraded), () =>
    formatRepositoryUpgradeResult(upgraded),
  )
}

export function buildUpgradeJsonOutput({ from, to, changes, ...files }: LabRepoUpgradeResult) {
  return { format: 1, lab: { from, to, changes }, ...files }
}

export function formatRepositoryUpgradeResult(result: LabRepoUpgradeResult): string {
  const { from, to, changes, files } = result
  const state =
    from === to
      ? `the lab's files are already in the latest format (${to})`
      : `the lab's files were upgraded from format ${from} to ${to}`
  if (files.length === 0) return `${state}; everything is up to date\n`
  return [
    `${state}; ${pluralize(files.length, 'file')} updated:`,
    ...files.map((file) => `  ${file}`),
    ...(changes.length === 0 ? [] : ['changes to the lab:', ...changes.map((change) => `  ${change}`)]),
    ...listReplacedLines(result),
    'next: review "git diff", and run "npx --no-install quorate diff --base HEAD" to see whether any host\'s files would change',
    '',
  ].join('\n')
}

const maxEditLines = 20

function listReplacedLines({ replacedEdits = [], replacedPins = [] }: LabRepoUpgradeResult): readonly string[] {
  const edits = replacedEdits.flatMap(({ file, diff }) => {
    if (diff === null) return [`  ${file}: git has no unedited version to compare it with`]
    const lines = diff.split('\n').filter((line) => /^[-+]/.test(line))
    const more = lines.length > maxEditLines ? [`… and ${pluralize(lines.length - maxEditLines, 'more line')}`] : []
    return [`  ${file}:`, ...[...lines.slice(0, maxEditLines), ...more].map((line) => `    ${line}`)]
  })
  const pins = replacedPins.map(({ file, action, from, to }) => `  ${file}: ${action} ${from} is now ${to}`)
  return [
    ...(edits.length === 0
      ? []
      : ['warning: these edits were replaced; to keep one, repeat it in the new file:', ...edits]),
    ...(pins.length === 0
      ? []
      : ['warning: these newer pins were replaced; Dependabot or you can update them again:', ...pins]),
  ].map(sanitizeForDisplay)
}
