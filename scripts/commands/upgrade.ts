/**
 * `quorate upgrade`: updates the repository's workflows and lab files to the installed version of quorate. Contacts no
 * host.
 */
import { resolve } from 'node:path'
import { sanitizeForDisplay } from '../../renderers/shared/display-value.ts'
import type { ExitCode } from '../lib/failure.ts'
import { upgradeRepository, type LabRepoUpgradeResult } from '../lib/repository/upgrade-repository.ts'
import { findRepoRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { keepWarnings, printResult } from '../cli/print-result.ts'

/** Prints the updated files. On a FailureError (exit 2), nothing was written. */
export async function runUpgradeCommand(options: LabCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const result = await upgradeRepository(findRepoRoot(options.lab), resolve(options.lab))
  const { from, to, changes, ...files } = result
  const document = { format: 1, lab: { from, to, changes }, ...files }
  keepWarnings(terminal, listReplacementWarnings(result))
  return printResult(terminal, options.json && document, () => formatRepositoryUpgradeResult(result))
}

export function formatRepositoryUpgradeResult(result: LabRepoUpgradeResult): string {
  const { from, to, changes, files } = result
  const state =
    from === to
      ? `the lab's files are already in the latest format (${to})`
      : `the lab's files were upgraded from format ${from} to ${to}`
  const suggestions = listSuggestedLines(result)
  if (files.length === 0 && suggestions.length === 0) return `${state}; everything is up to date\n`
  if (files.length === 0) return [`${state}; no file was changed`, ...suggestions, ''].join('\n')
  return [
    `${state}; ${pluralize(files.length, 'file')} updated:`,
    ...files.map((file) => `  ${file}`),
    ...(changes.length === 0 ? [] : ['changes to the lab:', ...changes.map((change) => `  ${change}`)]),
    ...listReplacedLines(result),
    ...suggestions,
    'next: review "git diff", and run "npx --no-install quorate diff" to see whether any host\'s files would change',
    '',
  ].join('\n')
}

function listSuggestedLines({ suggestedEdits = [] }: LabRepoUpgradeResult): readonly string[] {
  return suggestedEdits.flatMap(({ file, what, lines }) =>
    lines === undefined ? [`${file} has your edits; ${what}`] : [`${file} has your edits; ${what}:`, lines.trimEnd()],
  )
}

function listReplacementWarnings({ replacedEdits = [], replacedPins = [] }: LabRepoUpgradeResult): readonly string[] {
  return [
    ...replacedEdits.map(({ file }) => `the edits of ${file} were replaced; to keep one, repeat it in the new file`),
    ...replacedPins.map(({ file, action, from, to }) => `in ${file}, ${action} ${from} was replaced with ${to}`),
  ]
}

const maxEditLines = 20

function listReplacedLines({ replacedEdits = [], replacedPins = [] }: LabRepoUpgradeResult): readonly string[] {
  const lines: string[] = []
  if (replacedEdits.length > 0)
    lines.push('warning: these edits were replaced; to keep one, repeat it in the new file:')
  for (const { file, diff } of replacedEdits) {
    lines.push(diff === null ? `  ${file}: git has no unedited version to compare it with` : `  ${file}:`)
    const edited = diff?.split('\n').filter((line) => /^[-+]/.test(line)) ?? []
    for (const line of edited.slice(0, maxEditLines)) lines.push(`    ${line}`)
    if (edited.length > maxEditLines) lines.push(`    … and ${pluralize(edited.length - maxEditLines, 'more line')}`)
  }
  if (replacedPins.length > 0) lines.push('warning: these newer pins were replaced with those of this version:')
  for (const { file, action, from, to } of replacedPins) lines.push(`  ${file}: ${action} ${from} is now ${to}`)
  return lines.map(sanitizeForDisplay)
}
