/**
 * `quorate init`: creates the repository of a new lab from options or interactive prompts. Needs no network and
 * contacts no host.
 */
import { join, resolve } from 'node:path'
import { createPrompter, type KeyboardInput } from './cli/prompts.ts'
import { loadRenderers } from './lib/definition/load-renderers.ts'
import type { ExitCode } from './lib/failure.ts'
import { collectInitAnswers, type InitOptionValues } from './lib/repository/collect-answers.ts'
import { defaultLabName } from './lib/repository/lab-name.ts'
import { packQuorateTarball } from './lib/repository/pack-quorate.ts'
import { generateRepositoryFiles } from './lib/repository/repository-files.ts'
import { requireEmptyRepoFolder, writeRepository, type GitInitResult } from './lib/repository/write-repository.ts'
import { packageRoot } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import { pluralize } from './lib/plural.ts'

export interface InitOptions extends InitOptionValues {
  /** Positional argument: the folder. */
  readonly words: readonly string[]
  readonly json: boolean
}

/** Writes the repository and prints its location. On a FailureError (exit 2), nothing was written. */
export async function init(
  options: InitOptions,
  terminal: Terminal,
  keyboard: KeyboardInput = process.stdin,
): Promise<ExitCode> {
  const [folderArg = '.'] = options.words
  const folder = resolve(folderArg)
  await requireEmptyRepoFolder(folder)
  const renderers = await loadRenderers(packageRoot)
  const prompter = keyboard.isTTY === true ? createPrompter(keyboard, terminal) : null
  try {
    const answers = await collectInitAnswers(options, defaultLabName(folder), renderers, prompter?.ask ?? null)
    const files = { ...(await generateRepositoryFiles(answers, renderers)), ...(await packQuorateTarball()) }
    const git = await writeRepository(folder, files)
    const paths = Object.keys(files).toSorted()
    const count = pluralize(paths.length, 'file')
    if (options.json) terminal.out(`${JSON.stringify({ format: 1, folder, git, files: paths }, null, 2)}\n`)
    else terminal.out(`created ${count} in ${folder}${gitStatusNotes[git]}\n\n${nextSteps(folderArg)}`)
    return 0
  } finally {
    prompter?.close()
  }
}

/**
 * Returns commands that can be pasted as they are. They change into the folder first, because quorate is installed
 * there and "npx quorate" elsewhere would query the npm registry.
 */
function nextSteps(folder: string): string {
  const quotedFolder = /^[\w./@:+-]+$/.test(folder) ? folder : `'${folder.replaceAll("'", String.raw`'\''`)}'`
  return `next, install quorate, check the lab, and try it on simulated hosts:
  ${resolve(folder) === process.cwd() ? '' : `cd ${quotedFolder} && `}npm install
  npx quorate check
  npx quorate demo --lab lab
Then follow ${join(folder, 'README.md')} for the first deployment.
`
}

const gitStatusNotes: Readonly<Record<GitInitResult, string>> = {
  begun: ', a new git repository with no commits yet',
  there: '; GitHub runs workflows only if .github is in the root of the repository',
  missing: '; git is not installed, but quorate needs it to detect changes',
}
