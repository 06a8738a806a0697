/**
 * `quorate init`: creates the repository of a new lab from options or interactive prompts. It contacts
 * only the servers that --server names, and changes nothing on them.
 */
import { join, resolve } from 'node:path'
import { createTerminalPrompter, type PromptInputStream } from '../cli/prompts.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import type { ExitCode } from '../lib/failure.ts'
import { deriveAnswersFromServers } from '../lib/repository/answers-from-servers.ts'
import {
  collectInitWizardAnswers,
  optionsReadFromServers,
  type InitCommandOptionValues,
  type PromptFunction,
} from '../lib/repository/collect-answers.ts'
import { describeNewLab } from '../lib/repository/describe-new-lab.ts'
import { invalidInitAnswerError } from '../lib/repository/invalid-answer.ts'
import { defaultLabName } from '../lib/repository/lab-name.ts'
import { packQuorateTarball } from '../lib/repository/pack-quorate.ts'
import { generateNewLabRepositoryFiles, type LabCiSystem } from '../lib/repository/repository-files.ts'
import type { VerifiedServer } from '../lib/repository/server-facts/read-server-facts.ts'
import {
  requireEmptyRepoFolder,
  writeNewLabRepository,
  type GitInitResult,
} from '../lib/repository/write-repository.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import { quoteShellWord } from '../lib/quote-shell-word.ts'
import { printJson } from '../cli/print-result.ts'

export interface InitCommandOptions extends InitCommandOptionValues {
  /** Positional argument: the folder. */
  readonly positionals: readonly string[]
  readonly json: boolean
  readonly server?: readonly string[]
  readonly identity?: string
  readonly knownHosts?: string
  readonly ci?: string
}

/** Writes the repository and prints its location. On a FailureError (exit 2), nothing was written. */
export async function runInitCommand(
  options: InitCommandOptions,
  terminal: TerminalOutput,
  keyboard: PromptInputStream = process.stdin,
): Promise<ExitCode> {
  const [folderArg = '.'] = options.positionals
  const folder = resolve(folderArg)
  const ci = parseCiSystem(options.ci)
  await requireEmptyRepoFolder(folder)
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const prompter = keyboard.isTTY === true ? createTerminalPrompter(keyboard, terminal) : null
  try {
    const ask = prompter?.ask ?? null
    const servers = await readNamedServers(options, ask)
    for (const { name, warnings } of servers)
      for (const warning of warnings) terminal.note(`warning: ${name}: ${warning}\n`)
    const read = servers.length === 0 ? undefined : deriveAnswersFromServers(servers)
    const answers = await collectInitWizardAnswers(options, defaultLabName(folder), renderers, ask, read)
    const files = {
      ...(await generateNewLabRepositoryFiles(answers, renderers, ci)),
      ...(servers.length === 0 ? {} : { 'lab/known_hosts': servers.map(({ pins }) => pins).join('') }),
      ...(await packQuorateTarball()),
    }
    const git = await writeNewLabRepository(folder, files)
    const paths = Object.keys(files).toSorted()
    const count = pluralize(paths.length, 'file')
    if (options.json) printJson(terminal, { format: 1, folder, git, files: paths })
    else
      terminal.out(
        `created ${count} in ${folder}${git === 'there' && ci === 'none' ? '' : gitStatusNotes[git]}\n\n${describeNewLab(answers)}\n${nextSteps(folderArg)}`,
      )
    if (options.json) terminal.note(describeNewLab(answers))
    return 0
  } finally {
    prompter?.close()
  }
}

function parseCiSystem(text = 'github'): LabCiSystem {
  if (text === 'github' || text === 'none') return text
  throw invalidInitAnswerError(`"${text}" is not a supported CI system`, 'ci', 'use github, or none for any other')
}

async function readNamedServers(
  options: InitCommandOptions,
  ask: PromptFunction | null,
): Promise<readonly VerifiedServer[]> {
  const { server: servers = [], identity, knownHosts } = options
  if (servers.length === 0) return []
  const conflict = optionsReadFromServers.find((option) => (options[option]?.length ?? 0) > 0)
  if (conflict !== undefined)
    throw invalidInitAnswerError(`--server reads what --${conflict} sets`, conflict, `omit --${conflict} or --server`)
  const { readServerFacts } = await import('../lib/repository/server-facts/read-server-facts.ts')
  return await readServerFacts({ servers, identity, knownHosts, agent: process.env['SSH_AUTH_SOCK'], ask })
}

/**
 * Returns commands that can be pasted as they are. They change into the folder first, because quorate is installed
 * only there.
 */
function nextSteps(folder: string): string {
  return `next, install quorate, check the lab, and try it on simulated hosts:
  ${resolve(folder) === process.cwd() ? '' : `cd ${quoteShellWord(folder)} && `}npm install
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
