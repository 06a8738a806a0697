/**
 * `quorate init`: creates the repository of a new lab from options or interactive prompts. Needs no network and
 * contacts no host.
 */
import { join, resolve } from 'node:path'
import { createTerminalPrompter, type PromptInputStream } from './cli/prompts.ts'
import { loadServiceRenderers } from './lib/definition/load-renderers.ts'
import type { ExitCode } from './lib/failure.ts'
import { collectInitWizardAnswers, type InitCommandOptionValues } from './lib/repository/collect-answers.ts'
import { defaultLabName } from './lib/repository/lab-name.ts'
import { packQuorateTarball } from './lib/repository/pack-quorate.ts'
import { generateNewLabRepositoryFiles } from './lib/repository/repository-files.ts'
import { requireEmptyRepoFolder, writeNewLabRepository, type GitInitResult } from './lib/repository/write-repository.ts'
import { quoratePackageRoot } from './lib/roots.ts'
import type { TerminalOutput } from './cli/terminal.ts'
import { pluralize } from './lib/plural.ts'

export interface InitCommandOptions extends InitCommandOptionValues {
  /** Positional argument: the folder. */
  readonly words: readonly string[]
  readonly json: boolean
}

/** Writes the repository and prints its location. On a FailureError (exit 2), nothing was written. */
export async function runInitCommand(
  options: InitCommandOptions,
  terminal: TerminalOutput,
  keyboard: PromptInputStream = process.stdin,
): Promise<ExitCode> {
  const [folderArg = '.'] = options.words
  const folder = resolve(folderArg)
  await requireEmptyRepoFolder(folder)
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const prompter = keyboard.isTTY === true ? createTerminalPrompter(keyboard, terminal) : null
  try {
    const answers = await collectInitWizardAnswers(options, defaultLabName(folder), renderers, prompter?.ask ?? null)
    const files = { ...(await generateNewLabRepositoryFiles(answers, renderers)), ...(await packQuorateTarball()) }
    const git = await writeNewLabRepository(folder, files)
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
  npx --no-install quorate check
  npx --no-install quorate demo --lab lab
Then follow ${join(folder, 'README.md')} for the first deployment.
`
}

const gitStatusNotes: Readonly<Record<GitInitResult, string>> = {
  begun: ', a new git repository with no commits yet',
  there: '; GitHub runs workflows only if .github is in the root of the repository',
  missing: '; git is not installed, but quorate needs it to detect changes',
}
