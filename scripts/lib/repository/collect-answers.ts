/** Collects the settings of a new lab from command-line options, interactive prompts or the facts of its servers. */
import { basename } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { asFailure, failed } from '../failure.ts'
import { parseAndValidateLab } from '../definition/definition.ts'
import type { NewLabSettings } from '../inventory/new-lab-settings.ts'
import { findSharedSubnet } from '../inventory/networks/lan.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import {
  isProxmoxPlatform,
  invalidAnswer,
  type InitAnswers,
  type InitWizardNode,
  type InitWizardStorage,
} from './answers.ts'
import type { VerifiedServer } from './server-facts/read-server-facts.ts'
import { listQuestions, parseShape, type InitOption, type Question } from './questions.ts'
import { generateNewLabYamlFiles } from './lab-files.ts'

/** The value of each option. `node` lists all nodes that were given. */
export interface InitCommandOptionValues extends Readonly<Partial<Record<Exclude<InitOption, 'node'>, string>>> {
  readonly node: readonly string[]
}

export const optionsReadFromServers = ['node', 'platform', 'port'] as const

/** Prompts the user. Resolves to null at the end of input. */
export type PromptFunction = (question: string) => Promise<string | null>

/**
 * If the options name a node, or `read` has the answers from the servers,
 * nothing is prompted and missing options get their defaults. Otherwise the user is
 * prompted for the rest. Each answer is validated immediately: an invalid typed answer is asked for again, with the
 * reason, and an invalid option throws a FailureError (exit 2).
 * `ask` is null if there is no terminal. `name` is the default lab name.
 */
export async function collectInitAnswers(
  given: InitCommandOptionValues,
  name: string,
  renderers: readonly Renderer[],
  ask: PromptFunction | null,
  read?: AnswersFromServers,
): Promise<InitAnswers> {
  const isInteractive = given.node.length === 0 && read === undefined
  if (isInteractive && ask === null) throw noTerminalError
  const carriers = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  const questions = listQuestions(carriers)
  let answers = defaultAnswers(name, questions)
  if (read !== undefined) answers = requireValid('server', { ...answers, ...read }, renderers)
  for (const question of questions) {
    const { option } = question
    if (read !== undefined && optionsReadFromServers.some((known) => known === option)) continue
    const applyAnswer: Question['applyAnswer'] = (before, text) =>
      requireValid(option, question.applyAnswer(before, text), renderers)
    const values = [given[option] ?? (option === 'shape' ? impliedShape(given, answers) : [])].flat()
    // The answers already have that shape, and the user has not said that the servers are rented.
    if (option === 'shape' && given.shape === undefined && values[0] === 'rented') continue
    if (values.length > 0) answers = values.reduce(applyAnswer, answers)
    else if (isInteractive && ask !== null && question.isAsked?.(answers) !== false)
      answers = await promptUntilValid({ ...question, applyAnswer }, answers, ask)
    else answers = applyDefault(answers, { ...question, applyAnswer })
  }
  return answers
}

export type ImportAnswers = Omit<NewLabSettings, 'gateways'> & Pick<InitAnswers, 'recipients'>

/** The options that describe or change the servers, each with what to do instead. */
const optionsRefusedWithImport: Readonly<Partial<Record<InitOption, string>>> = {
  node: 'name the servers with --server instead of --node',
  platform: 'omit --platform',
  port: 'omit --port; for another SSH port, write --server ADDRESS:PORT',
  vpn: 'omit --vpn; you can add a VPN to the lab later',
  carrier: 'omit --carrier; you can add a VPN to the lab later',
  guests: 'omit --guests; you can add a network to networks.yaml later',
  witness: 'omit --witness; a quorum device that the cluster has is imported',
  repository: 'omit --repository; you can set "repository" in services/proxmox.yaml later',
  storage: 'omit --storage; the storages are imported, and each guest can choose one with create.storage',
}

/** Never prompts. Throws a FailureError (exit 2) for an invalid option, or one that an import cannot follow. */
export function collectImportAnswers(
  given: InitCommandOptionValues,
  defaultName: string,
  renderers: readonly Renderer[],
): ImportAnswers {
  const questions = listQuestions([])
  let answers = defaultAnswers(defaultName, questions)
  for (const question of questions) {
    const { option } = question
    const [text] = [given[option] ?? []].flat()
    const instead = optionsRefusedWithImport[option]
    if (text !== undefined && instead !== undefined)
      throw invalidAnswer(`--import describes the servers as they are, so --${option} does not apply`, option, instead)
    if (instead !== undefined || option === 'shape') continue
    if (text === undefined) answers = applyDefault(answers, question)
    else answers = requireValid(option, question.applyAnswer(answers, text), renderers)
  }
  const { name, domain: defaultDomain, recipients } = answers
  const shape = given.shape === undefined ? undefined : parseShape(given.shape)
  return { name, domain: given.domain, defaultDomain, shape, recipients }
}

/**
 * The shape that other options imply, if any. Several `--node` options alone imply VPNs even on a LAN, because scripts
 * for older releases rely on those networks.
 */
function impliedShape(given: InitCommandOptionValues, { nodes, platform }: InitAnswers): readonly string[] {
  const { vpn, guests, carrier, node, witness = 'none' } = given
  if ([vpn, guests, carrier].some((value) => value !== undefined && value !== 'none')) return ['rented']
  if (vpn === undefined && node.length > 1 && witness === 'none') return ['rented']
  return vpn === 'none' && isProxmoxPlatform(platform) && findSharedSubnet(nodes) !== null ? ['lan'] : []
}

/** Defaults for everything except the nodes, so that each answer can be validated as part of a complete lab. */
function defaultAnswers(name: string, questions: readonly Question[]): InitAnswers {
  const blank = { domain: '', platform: '', port: '', nodes: [], vpn: null, guests: null, witness: null }
  return questions.reduce<InitAnswers>(applyDefault, { name, ...blank, recipients: [] })
}

function applyDefault(answers: InitAnswers, { defaultAnswer, applyAnswer }: Question): InitAnswers {
  const text = defaultAnswer(answers)
  return text === null ? answers : applyAnswer(answers, text)
}

/** Used until the first node is entered, because the port cannot be validated without a node. */
const placeholderNode: InitWizardNode = { name: 'node', addresses: ['192.0.2.1/24'], gateways: [] }

function requireValid(option: string, answers: InitAnswers, renderers: readonly Renderer[]): InitAnswers {
  const complete = answers.nodes.length === 0 ? { ...answers, nodes: [placeholderNode] } : answers
  const sources = Object.entries(generateNewLabYamlFiles(complete, renderers)).map(([path, text]) => ({ path, text }))
  const problem = parseAndValidateLab(sources, 'lab', renderers).problems.find(({ severity }) => severity === 'error')
  if (problem === undefined) return answers
  // The usual help text for an invalid host name refers to the lab's files, which do not exist yet.
  // An answer is only the value of a corrected line.
  const help = problem.rule === 'host-name' ? 'choose another name' : problem.help.replace(/^write {2}\w+: /, 'write ')
  throw invalidAnswer(problem.message, option, help)
}

async function promptUntilValid(question: Question, before: InitAnswers, ask: PromptFunction): Promise<InitAnswers> {
  const isNode = question.option === 'node'
  const defaultAnswer = question.defaultAnswer(before)
  if (defaultAnswer === null && !isNode) return before
  let answers = before
  let reason = ''
  for (;;) {
    const line = await ask(`${reason}${question.text}${defaultAnswer === null ? '' : ` [${defaultAnswer}]`}: `)
    if (line === null && question.isOptional === true && reason === '') return answers
    if (line === null) throw noTerminalError
    const text = line.trim() || defaultAnswer
    if (text === null) {
      if (answers.nodes.length > 0) return answers
      reason = '  a lab needs at least one node\n'
      continue
    }
    try {
      answers = question.applyAnswer(answers, text)
      if (!isNode) return answers
      reason = ''
    } catch (error) {
      const { what, next } = asFailure(error).failure
      reason = `  ${what}\n  ${next}\n`
    }
  }
}

const noTerminalError = failed('usage', '--node', {
  what: 'no node was specified, and there is no terminal to prompt for one',
  now: 'nothing was written',
  next: 'specify each node: --node pve1=198.51.100.11/24 --node pve2=…; "quorate init --help" lists the other options',
  exit: 2,
})

/** Derives the default lab name from the folder's name, keeping as much as is valid in a lab name. */
export function defaultLabName(folder: string): string {
  const lowerCase = basename(folder).toLowerCase()
  const hyphenated = lowerCase.match(/[a-z0-9]+/g)?.join('-') ?? ''
  const name = hyphenated.replace(/^[0-9-]+/, '').slice(0, 32)
  return name === '' ? 'lab' : name.replace(/-$/, '')
}

export type AnswersFromServers = Pick<InitAnswers, 'platform' | 'nodes' | 'installed'>

/** Throws a FailureError (exit 2) if the servers differ in a setting that applies to the whole lab. */
export function deriveAnswersFromServers(servers: readonly VerifiedServer[]): AnswersFromServers {
  const common = <Value>(title: string, read: (server: VerifiedServer) => Value): Value => {
    if (new Set(servers.map(read)).size === 1) return read(servers[0]!)
    const values = servers.map((server) => `${server.name} has ${String(read(server) ?? 'none')}`).join(', ')
    const next = `use the same ${title} on all servers, or describe them with --node and edit the lab`
    throw invalidAnswer(`the servers differ in their ${title}: ${values}`, 'server', next)
  }
  return {
    platform: common('platform', ({ platform }) => platform),
    nodes: servers.map(toNode),
    installed: {
      bridge: common('bridge', ({ bridge }) => bridge),
      mtu: common('MTU', ({ mtu }) => mtu),
      sshUser: common('SSH user', ({ login }) => login.user),
      sshPort: common('SSH port', ({ login }) => login.port),
      usedVmids: servers.flatMap(({ usedVmids }) => usedVmids),
      dnsServers: servers.flatMap(({ dnsServers }) => dnsServers),
    },
  }
}

function toNode(server: VerifiedServer): InitWizardNode {
  const { name, addresses, nic, memoryMiB, debian } = server
  const gateways = server.gateways.map(({ address }) => address)
  const storages = listGuestStorages(server)
  return { name, addresses, gateways, port: nic, memory: `${memoryMiB}MiB`, debian, storages }
}

/** The storage for container disks comes first. Templates go to "local" by default, so it needs no entry. */
function listGuestStorages({ storages, containerStorage, templateStorage }: VerifiedServer): InitWizardStorage[] {
  const used: InitWizardStorage[] = []
  for (const id of unique([containerStorage, templateStorage === 'local' ? null : templateStorage])) {
    const storage = storages.find((each) => each.id === id)
    if (storage === undefined) continue
    const kinds = id === containerStorage ? ['images', 'rootdir'] : []
    if (id === templateStorage) kinds.push('vztmpl')
    used.push({ ...storage, content: storage.content.filter((kind) => kinds.includes(kind)) })
  }
  return used
}
