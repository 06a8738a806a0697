/** Collects the settings of a new lab from command-line options or interactive prompts. */
import type { Renderer } from '../../../renderers/renderer.ts'
import { asFailure, failed } from '../failure.ts'
import { isProxmoxPlatform, type InitWizardAnswers } from './answers.ts'
import type { AnswersFromServers } from './answers-from-servers.ts'
import { findFirstInitAnswerError } from './lab-files.ts'
import { findSharedSubnet } from './lab-shape.ts'
import { baseInitWizardQuestions, listInitWizardQuestions, type InitWizardQuestion } from './questions.ts'
import { invalidInitAnswerError } from './invalid-answer.ts'

/** The value of each option. `node` lists all nodes that were given. */
export type InitCommandOptionValues = Readonly<
  Partial<Record<Exclude<InitWizardQuestion['option'], 'node'>, string>>
> & {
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
export async function collectInitWizardAnswers(
  given: InitCommandOptionValues,
  name: string,
  renderers: readonly Renderer[],
  ask: PromptFunction | null,
  read?: AnswersFromServers,
): Promise<InitWizardAnswers> {
  const isInteractive = given.node.length === 0 && read === undefined
  if (isInteractive && ask === null) throw noTerminalError
  let answers = defaultAnswers(name)
  if (read !== undefined) answers = requireValidAnswers('server', { ...answers, ...read }, renderers)
  const carriers = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  for (const question of listInitWizardQuestions(carriers)) {
    const { option, defaultAnswer } = question
    if (read !== undefined && optionsReadFromServers.some((known) => known === option)) continue
    const applyAnswer: ApplyAnswer = (before, text) =>
      requireValidAnswers(option, question.applyAnswer(before, text), renderers)
    const values = [given[option] ?? (option === 'shape' ? impliedShape(given, answers) : [])].flat()
    if (values.length > 0) answers = values.reduce(applyAnswer, answers)
    else if (isInteractive && ask !== null && question.isAsked?.(answers) !== false)
      answers = await promptUntilValid(question, answers, applyAnswer, ask)
    else answers = [defaultAnswer(answers) ?? []].flat().reduce(applyAnswer, answers)
  }
  return answers
}

/**
 * The shape that other options imply, if any. Several `--node` options alone imply VPNs even on a LAN, because scripts
 * for older releases rely on those networks.
 */
function impliedShape(
  { vpn, guests, carrier, node, witness = 'none' }: InitCommandOptionValues,
  { nodes, platform }: InitWizardAnswers,
): readonly string[] {
  if ([vpn, guests, carrier].some((value) => value !== undefined && value !== 'none')) return ['rented']
  if (vpn === undefined && node.length > 1 && witness === 'none') return ['rented']
  return vpn === 'none' && isProxmoxPlatform(platform) && findSharedSubnet(nodes) !== null ? ['lan'] : []
}

/** Defaults for everything except the nodes, so that each answer can be validated as part of a complete lab. */
function defaultAnswers(name: string): InitWizardAnswers {
  const blank = {
    name,
    domain: '',
    platform: '',
    port: '',
    nodes: [],
    vpn: null,
    guests: null,
    witness: null,
    recipients: [],
  }
  return baseInitWizardQuestions.reduce<InitWizardAnswers>((answers, { defaultAnswer, applyAnswer }) => {
    const text = defaultAnswer(answers)
    return text === null ? answers : applyAnswer(answers, text)
  }, blank)
}

type ApplyAnswer = (answers: InitWizardAnswers, text: string) => InitWizardAnswers

function requireValidAnswers(
  option: string,
  answers: InitWizardAnswers,
  renderers: readonly Renderer[],
): InitWizardAnswers {
  const problem = findFirstInitAnswerError(answers, renderers)
  if (problem === null) return answers
  // The usual help text for an invalid host name refers to the lab's files, which do not exist yet.
  throw invalidInitAnswerError(
    problem.message,
    option,
    problem.rule === 'host-name' ? 'choose another name' : problem.help,
  )
}

async function promptUntilValid(
  question: InitWizardQuestion,
  before: InitWizardAnswers,
  applyAnswer: ApplyAnswer,
  ask: PromptFunction,
): Promise<InitWizardAnswers> {
  const isNode = question.option === 'node'
  const defaultAnswer = question.defaultAnswer(before)
  if (defaultAnswer === null && !isNode) return before
  let [answers, reason] = [before, '']
  for (;;) {
    const line = await ask(`${reason}${question.text}${defaultAnswer === null ? '' : ` [${defaultAnswer}]`}: `)
    if (line === null && question.isOptional === true && reason === '') return answers
    if (line === null) throw noTerminalError
    const text = line.trim() === '' ? defaultAnswer : line.trim()
    if (text === null && answers.nodes.length > 0) return answers
    ;[answers, reason] = text === null ? [answers, noNodeMessage] : tryAnswer(answers, text, applyAnswer)
    if (!isNode && reason === '') return answers
  }
}

const noNodeMessage = '  a lab needs at least one node\n'

/** Returns the updated answers or, if `text` is invalid, the unchanged answers and the reason. */
function tryAnswer(
  answers: InitWizardAnswers,
  text: string,
  applyAnswer: ApplyAnswer,
): [InitWizardAnswers, reason: string] {
  try {
    return [applyAnswer(answers, text), '']
  } catch (error) {
    const { what, next } = asFailure(error).failure
    return [answers, `  ${what}\n  ${next}\n`]
  }
}

const noTerminalError = failed('usage', '--node', {
  what: 'no node was specified, and there is no terminal to prompt for one',
  now: 'nothing was written',
  next: 'specify each node: --node pve1=198.51.100.11/24 --node pve2=…; "quorate init --help" lists the other options',
  exit: 2,
})
