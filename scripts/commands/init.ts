/**
 * `quorate init`: creates the repository of a new lab from options or interactive prompts. It contacts
 * only the servers that --server names, and changes nothing on them.
 */
import { join, resolve } from 'node:path'
import { createTerminalPrompter, type PromptInputStream } from '../cli/prompts.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import type { ExitCode } from '../lib/failure.ts'
import {
  deriveAnswersFromServers,
  collectInitAnswers,
  optionsReadFromServers,
  defaultLabName,
  type InitCommandOptionValues,
  type PromptFunction,
} from '../lib/repository/collect-answers.ts'
import {
  invalidAnswer,
  isProxmoxPlatform,
  isOnPrivateLan,
  type InitAnswers,
  type InitWizardNode,
} from '../lib/repository/answers.ts'
import { packQuorateTarball, generateNewLabRepositoryFiles } from '../lib/repository/repository-files.ts'
import type { VerifiedServer } from '../lib/repository/server-facts/read-server-facts.ts'
import {
  requireEmptyRepoFolder,
  writeNewLabRepository,
  type GitInitResult,
} from '../lib/repository/write-repository.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import { quoteShellWord } from '../../renderers/shared/quote-shell-word.ts'
import { chooseExampleGuestAddress, exampleGuestPath } from '../lib/repository/example-guests.ts'
import { printResult } from '../cli/print-result.ts'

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
  const { ci = 'github' } = options
  if (ci !== 'github' && ci !== 'none')
    throw invalidAnswer(`"${ci}" is not a supported CI system`, 'ci', 'use github, or none for any other')
  await requireEmptyRepoFolder(folder)
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const prompter = keyboard.isTTY === true ? createTerminalPrompter(keyboard, terminal) : null
  try {
    const ask = prompter?.ask ?? null
    const servers = await readServers(options, ask)
    for (const { name, warnings } of servers)
      for (const warning of warnings) terminal.note(`warning: ${name}: ${warning}\n`)
    const read = servers.length === 0 ? undefined : deriveAnswersFromServers(servers)
    const answers = await collectInitAnswers(options, defaultLabName(folder), renderers, ask, read)
    const files = {
      ...(await generateNewLabRepositoryFiles(answers, renderers, ci)),
      ...(servers.length === 0 ? {} : { 'lab/known_hosts': servers.map(({ pins }) => pins).join('') }),
      ...(await packQuorateTarball()),
    }
    const git = await writeNewLabRepository(folder, files)
    const paths = Object.keys(files).toSorted()
    const gitNote = git === 'there' && ci === 'none' ? '' : gitStatusNotes[git]
    const created = `created ${pluralize(paths.length, 'file')} in ${folder}${gitNote}`
    const description = describeNewLab(answers, options.port === undefined && options.node.length > 0)
    const formatText = () => `${created}\n\n${description}\n${nextSteps(folderArg)}`
    printResult(terminal, options.json && { format: 1, folder, git, files: paths }, formatText)
    if (options.json) terminal.note(description)
    return 0
  } finally {
    prompter?.close()
  }
}

async function readServers(
  options: InitCommandOptions,
  ask: PromptFunction | null,
): Promise<readonly VerifiedServer[]> {
  const { server: servers = [], identity, knownHosts } = options
  if (servers.length === 0) return []
  const conflict = optionsReadFromServers.find((option) => (options[option]?.length ?? 0) > 0)
  if (conflict !== undefined)
    throw invalidAnswer(`--server reads what --${conflict} sets`, conflict, `omit --${conflict} or --server`)
  const { readServerFacts } = await import('../lib/repository/server-facts/read-server-facts.ts')
  return await readServerFacts({ servers, identity, knownHosts, agent: process.env['SSH_AUTH_SOCK'], ask })
}

const gitStatusNotes: Readonly<Record<GitInitResult, string>> = {
  begun: ', a new git repository with no commits yet',
  there: '; GitHub runs workflows only if .github is in the root of the repository',
  missing: '; git is not installed, but quorate needs it to detect changes',
}

/** Lets the user see every guessed value before it is deployed. */
function describeNewLab(answers: InitAnswers, isPortGuessed: boolean): string {
  const { nodes, shape, witness } = answers
  const device = witness === null ? '' : `, and a quorum device at ${witness}`
  const lines = [`${pluralize(nodes.length, 'node')} (shape: ${shape ?? 'rented'})${device}`]
  const port = isPortGuessed ? `${answers.port} (guessed)` : answers.port
  for (const node of nodes) lines.push(`  ${describeNode(node, port)}`)
  if (isPortGuessed)
    lines.push(
      'Compare the guessed NIC with "ip link" on the servers, and correct "port" in lab/nodes/. It is often nic0.',
    )
  if (nodes.some(({ isGatewayGuessed }) => isGatewayGuessed === true))
    lines.push('Compare the guessed gateways with "ip route" on the servers, and correct them in lab/.')
  if (answers.installed === undefined) lines.push(describeGuessedRelease(answers))
  if (nodes.length === 2 && witness === null)
    lines.push('The two nodes are not clustered, because they have no quorum device (--witness).')
  if (isProxmoxPlatform(answers.platform)) lines.push(describeGuests(answers))
  if (shape === undefined && isOnPrivateLan(nodes))
    lines.push(
      '\nThe nodes are on one LAN, but this lab has the private networks that rented servers need.',
      'To put guests on your LAN instead, without VPNs, delete the new folder and run init again with --shape lan.',
    )
  return `${lines.join('\n')}\n`
}

function describeNode({ name, addresses, gateways, isGatewayGuessed, port }: InitWizardNode, labPort: string): string {
  const gateway = gateways.length === 0 ? 'no gateway' : `gateway ${gateways.join(' and ')}`
  return `${name}: ${addresses.join(' and ')} on ${port ?? labPort}, ${gateway}${isGatewayGuessed === true ? ' (guessed)' : ''}`
}

function describeGuessedRelease({ platform }: InitAnswers): string {
  return isProxmoxPlatform(platform)
    ? 'The lab assumes Proxmox VE 9. For 8, set "debian: 12" in lab/lab.yaml and "version: 8" in lab/services/proxmox.yaml.'
    : 'The lab assumes Debian 13. For 12, set "debian: 12" in lab/lab.yaml.'
}

function describeGuests(answers: InitAnswers): string {
  const example = chooseExampleGuestAddress(answers)
  if (example === null) return 'The lab has no example guest, because it has no guest network with a free address.'
  const storage = (answers.storage ?? answers.nodes[0]?.storages?.[0])?.id
  const guessed = 'local-lvm (guessed; an installation on ZFS needs --storage local-zfs)'
  return `The example guest in lab/${exampleGuestPath} uses ${example}, and the storage ${storage ?? guessed}.`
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
