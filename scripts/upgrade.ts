/** `quorate upgrade`: brings what a repository has from quorate to the version that is installed. No host is asked. */
import { resolve } from 'node:path'
import type { Exit } from './lib/failure.ts'
import { upgradeRepository, type Upgraded } from './lib/repository/upgraded.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import { plural } from './lib/plural.ts'
import type { LabOptions } from './cli/options.ts'

export type UpgradeOptions = LabOptions

/** Prints what was written. Throws a FailureError (exit 2), and then nothing was. */
export async function upgrade(options: UpgradeOptions, terminal: Terminal): Promise<Exit> {
  const lab = resolve(options.lab)
  const upgraded = await upgradeRepository(repoRootOf(lab), lab)
  terminal.out(options.json ? `${JSON.stringify(upgradeDocument(upgraded), null, 2)}\n` : upgradeText(upgraded))
  return 0
}

/** What --json prints. */
export function upgradeDocument({ from, to, changes, files }: Upgraded) {
  return { format: 1, lab: { from, to, changes }, files }
}

/** For a person. */
export function upgradeText({ from, to, changes, files }: Upgraded): string {
  const state =
    from === to ? `the lab's files are in format ${to}, the newest` : `the lab's files go from format ${from} to ${to}`
  if (files.length === 0) return `${state}; everything is up to date\n`
  return [
    `${state}; ${plural(files.length, 'file')} updated:`,
    ...files.map((file) => `  ${file}`),
    ...(changes.length === 0 ? [] : ['what changed in the lab:', ...changes.map((change) => `  ${change}`)]),
    'next: read "git diff"; "npx quorate diff --base HEAD" shows whether any host would get another file',
    '',
  ].join('\n')
}
