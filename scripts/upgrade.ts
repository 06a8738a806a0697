/**
 * `quorate upgrade`: updates the repository's workflows and lab files to the installed version of quorate. Contacts no
 * host.
 */
import { resolve } from 'node:path'
import type { ExitCode } from './lib/failure.ts'
import { upgradeLabRepoToInstalledVersion, type LabRepoUpgradeResult } from './lib/repository/upgrade-repository.ts'
import { findRepoRoot } from './lib/roots.ts'
import type { TerminalOutput } from './cli/terminal.ts'
import { pluralize } from './lib/plural.ts'
import type { LabCommandOptions } from './cli/options.ts'

export type RepositoryUpgradeOptions = LabCommandOptions

/** Prints the updated files. On a FailureError (exit 2), nothing was written. */
export async function runRepositoryUpgradeCommand(
  options: RepositoryUpgradeOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const upgraded = await upgradeLabRepoToInstalledVersion(findRepoRoot(lab), lab)
  terminal.out(
    options.json
      ? `${JSON.stringify(buildUpgradeJsonOutput(upgraded), null, 2)}\n`
      : formatRepositoryUpgradeResult(upgraded),
  )
  return 0
}

export function buildUpgradeJsonOutput({ from, to, changes, files }: LabRepoUpgradeResult) {
  return { format: 1, lab: { from, to, changes }, files }
}

export function formatRepositoryUpgradeResult({ from, to, changes, files }: LabRepoUpgradeResult): string {
  const state =
    from === to
      ? `the lab's files are already in the latest format (${to})`
      : `the lab's files were upgraded from format ${from} to ${to}`
  if (files.length === 0) return `${state}; everything is up to date\n`
  return [
    `${state}; ${pluralize(files.length, 'file')} updated:`,
    ...files.map((file) => `  ${file}`),
    ...(changes.length === 0 ? [] : ['changes to the lab:', ...changes.map((change) => `  ${change}`)]),
    'next: review "git diff", and run "npx --no-install quorate diff --base HEAD" to see whether any host\'s files would change',
    '',
  ].join('\n')
}
