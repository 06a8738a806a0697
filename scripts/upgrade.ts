/**
 * `quorate upgrade`: updates the repository's workflows and lab files to the installed version of quorate. Contacts no
 * host.
 */
import { resolve } from 'node:path'
import type { ExitCode } from './lib/failure.ts'
import { upgradeRepository, type RepositoryUpgradeResult } from './lib/repository/upgrade-repository.ts'
import { findRepoRoot } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import { pluralize } from './lib/plural.ts'
import type { LabCommandOptions } from './cli/options.ts'

export type UpgradeOptions = LabCommandOptions

/** Prints the updated files. On a FailureError (exit 2), nothing was written. */
export async function upgrade(options: UpgradeOptions, terminal: Terminal): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const upgraded = await upgradeRepository(findRepoRoot(lab), lab)
  terminal.out(options.json ? `${JSON.stringify(upgradeDocument(upgraded), null, 2)}\n` : formatUpgradeResult(upgraded))
  return 0
}

/** Builds the --json output. */
export function upgradeDocument({ from, to, changes, files }: RepositoryUpgradeResult) {
  return { format: 1, lab: { from, to, changes }, files }
}

export function formatUpgradeResult({ from, to, changes, files }: RepositoryUpgradeResult): string {
  const state =
    from === to
      ? `the lab's files are already in the latest format (${to})`
      : `the lab's files were upgraded from format ${from} to ${to}`
  if (files.length === 0) return `${state}; everything is up to date\n`
  return [
    `${state}; ${pluralize(files.length, 'file')} updated:`,
    ...files.map((file) => `  ${file}`),
    ...(changes.length === 0 ? [] : ['changes to the lab:', ...changes.map((change) => `  ${change}`)]),
    'next: review "git diff", and run "npx quorate diff --base HEAD" to see whether any host\'s files would change',
    '',
  ].join('\n')
}
