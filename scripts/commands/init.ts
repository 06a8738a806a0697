/**
 * `quorate init`: creates a lab's repository from options, interactive prompts or an import. It contacts
 * only the servers that --server names, and changes nothing on them.
 */
import { join, resolve } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import type { ImportedLab } from '../cli/init/import-lab.ts'
import { createRedactingTerminal, type RedactingTerminal } from '../cli/redacting-terminal.ts'
import { createTerminalPrompter, type PromptInputStream } from '../cli/prompts.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import { asFailure, reworded, type ExitCode } from '../lib/failure.ts'
import {
  deriveAnswersFromServers,
  collectImportAnswers,
  collectInitAnswers,
  optionsReadFromServers,
  defaultLabName,
  type InitCommandOptionValues,
  type PromptFunction,
} from '../lib/repository/collect-answers.ts'
import { invalidAnswer } from '../lib/repository/answers.ts'
import {
  packQuorateTarball,
  generateImportedRepositoryFiles,
  generateNewLabRepositoryFiles,
  type LabCiSystem,
} from '../lib/repository/repository-files.ts'
import type { VerifiedServer } from '../lib/repository/server-facts/read-server-facts.ts'
import type { ServerLoginRequest } from '../lib/repository/server-facts/verify-servers.ts'
import {
  requireEmptyRepoFolder,
  writeNewLabRepository,
  type GitInitResult,
} from '../lib/repository/write-repository.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { formatNamesWithHasOrHave, pluralize } from '../../renderers/shared/words.ts'
import { quoteShellWord } from '../../renderers/shared/quote-shell-word.ts'
import { describeNewLab } from '../cli/init/describe-new-lab.ts'
import { printResult, printWarning } from '../cli/print-result.ts'

export interface InitCommandOptions extends InitCommandOptionValues {
  /** Positional argument: the folder. */
  readonly positionals: readonly string[]
  readonly json: boolean
  readonly server?: readonly string[]
  readonly import?: boolean
  readonly identity?: string
  readonly knownHosts?: string
  readonly ci?: string
}

/** What `init` writes and says, besides the package file. */
interface NewRepository {
  readonly files: Readonly<Record<string, string>>
  readonly description: string
  readonly imported?: ImportedLab
}

interface InitContext {
  readonly options: InitCommandOptions
  /** As it was given. */
  readonly folder: string
  readonly ci: LabCiSystem
  readonly renderers: readonly Renderer[]
  readonly ask: PromptFunction | null
  readonly terminal: RedactingTerminal
}

/**
 * Writes the repository and prints its location. Returns 1 if an imported lab needs manual work before it can be
 * deployed. On a FailureError, nothing was written.
 */
export async function runInitCommand(
  options: InitCommandOptions,
  plainTerminal: TerminalOutput,
  keyboard: PromptInputStream = process.stdin,
): Promise<ExitCode> {
  const [folderArg = '.'] = options.positionals
  const folder = resolve(folderArg)
  const { ci = 'github' } = options
  if (ci !== 'github' && ci !== 'none')
    throw invalidAnswer(`"${ci}" is not a supported CI system`, 'ci', 'use github, or none for any other')
  await requireEmptyRepoFolder(folder)
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const terminal = createRedactingTerminal(plainTerminal)
  const prompter = keyboard.isTTY === true ? createTerminalPrompter(keyboard, terminal) : null
  try {
    const context: InitContext = { options, folder: folderArg, ci, renderers, ask: prompter?.ask ?? null, terminal }
    const repository = options.import === true ? await importServers(context) : await describeServers(context)
    const { description, imported } = repository
    const files = { ...repository.files, ...(await packQuorateTarball()) }
    const git = await writeNewLabRepository(folder, files)

    const paths = Object.keys(files).toSorted()
    const gitNote = git === 'there' && ci === 'none' ? '' : gitStatusNotes[git]
    const created = `created ${pluralize(paths.length, 'file')} in ${folder}${gitNote}`
    const formatText = () => `${created}\n\n${description}\n${nextSteps(folderArg, imported !== undefined)}`
    const document = { format: 1, folder, git, files: paths, ...(imported && { import: imported.report }) }
    const exit = printResult(terminal, options.json && document, formatText, imported?.isDeployable === false ? 1 : 0)
    if (options.json && exit === 0) terminal.note(description)
    return exit
  } finally {
    prompter?.close()
  }
}

/** A lab for newly installed servers. */
async function describeServers(context: InitContext): Promise<NewRepository> {
  const { options, folder, ci, renderers, ask, terminal } = context
  const servers = await readServers(context)
  for (const { name, warnings } of servers)
    for (const warning of warnings) printWarning(terminal, `${name}: ${warning}`)
  const read = servers.length === 0 ? undefined : deriveAnswersFromServers(servers)
  if (ask !== null && read === undefined && options.node.length === 0)
    terminal.note(
      `These questions are for new servers. If yours are in use, stop and run: ${formatImportCommand(context)}\n`,
    )
  const answers = await collectInitAnswers(options, defaultLabName(resolve(folder)), renderers, ask, read)
  const files = {
    ...(await generateNewLabRepositoryFiles(answers, renderers, ci)),
    ...(servers.length === 0 ? {} : { 'lab/known_hosts': servers.map(({ pins }) => pins).join('') }),
  }
  const description = describeNewLab(answers, options.port === undefined && options.node.length > 0)
  return { files, description: description + suggestImportingGuests(servers, context) }
}

async function readServers(context: InitContext): Promise<readonly VerifiedServer[]> {
  const { server: servers = [] } = context.options
  if (servers.length === 0) return []
  const conflict = optionsReadFromServers.find((option) => (context.options[option]?.length ?? 0) > 0)
  if (conflict !== undefined)
    throw invalidAnswer(`--server reads what --${conflict} sets`, conflict, `omit --${conflict} or --server`)
  const { readServerFacts } = await import('../lib/repository/server-facts/read-server-facts.ts')
  return await readServerFacts(createLoginRequest(servers, context)).catch((cause: unknown) => {
    const error = asFailure(cause)
    if (error.failure.code !== 'server-needs-import') throw error
    throw reworded(error, { next: `${error.failure.next}: ${formatImportCommand(context)}` })
  })
}

async function importServers(context: InitContext): Promise<NewRepository> {
  const { options, folder, ci, renderers, terminal } = context
  const answers = collectImportAnswers(options, defaultLabName(resolve(folder)), renderers)
  const request = createLoginRequest(options.server ?? (await askForServers(context)), context)
  const { importLab } = await import('../cli/init/import-lab.ts')
  const imported = await importLab(request, answers, renderers, terminal)
  const files = await generateImportedRepositoryFiles({ ...imported, name: answers.name }, ci)
  return { files, description: imported.description, imported }
}

async function askForServers(context: InitContext): Promise<readonly string[]> {
  const line = await context.ask?.(
    'addresses of all nodes, separated by spaces, for example 192.168.1.11 192.168.1.12: ',
  )
  const servers = line?.match(/[^\s,]+/g) ?? []
  if (servers.length > 0) return servers
  throw invalidAnswer('there is no server to import', 'server', `name every node: ${formatImportCommand(context)}`)
}

function createLoginRequest(servers: readonly string[], { options, ask, terminal }: InitContext): ServerLoginRequest {
  const { identity, knownHosts } = options
  const onWarning = (warning: string) => printWarning(terminal, warning)
  return { servers, identity, knownHosts, agent: process.env['SSH_AUTH_SOCK'], ask, onWarning }
}

/** Repeats the options that also apply to an import. */
function formatImportCommand({ options, folder }: InitContext): string {
  const { name, domain, ci, recipients, identity, knownHosts, server } = options
  const kept = Object.entries({ name, domain, ci, recipients, identity, 'known-hosts': knownHosts })
  const words = [folder, ...kept.flatMap(([option, value]) => (value === undefined ? [] : [`--${option}`, value]))]
  const servers = server?.map(quoteShellWord).join(' ') ?? 'ADDRESS…'
  return `npx --no-install quorate init ${words.map(quoteShellWord).join(' ')} --import --server ${servers}`
}

function suggestImportingGuests(servers: readonly VerifiedServer[], context: InitContext): string {
  const names = servers.filter(({ usedVmids }) => usedVmids.length > 0).map(({ name }) => name)
  if (names.length === 0) return ''
  return `
${formatNamesWithHasOrHave(names)} guests or templates, which this lab leaves out. To import them, delete the new folder and run:
  ${formatImportCommand(context)}
`
}

const gitStatusNotes: Readonly<Record<GitInitResult, string>> = {
  begun: ', a new git repository with no commits yet',
  there: '; GitHub runs workflows only if .github is in the root of the repository',
  missing: '; git is not installed, but quorate needs it to detect changes',
}

/**
 * Returns commands that can be pasted as they are. They change into the folder first, because quorate is installed
 * only there.
 */
function nextSteps(folder: string, isImported: boolean): string {
  const [purpose, command] = isImported
    ? ['compare it with the servers in a dry run', 'deploy']
    : ['try it on simulated hosts', 'demo --lab lab']
  return `next, install quorate, check the lab, and ${purpose}:
  ${resolve(folder) === process.cwd() ? '' : `cd ${quoteShellWord(folder)} && `}npm install
  npx --no-install quorate check
  npx --no-install quorate ${command}
Then follow ${join(folder, 'README.md')} for the first deployment.
`
}
