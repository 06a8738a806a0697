/** Collects the settings of a new lab from command-line options or interactive prompts. */
import type { Renderer } from '../../../renderers/renderer.ts'
import { FailureError } from '../failure.ts'
import type { InitAnswers } from './answers.ts'
import { firstAnswerError } from './lab-files.ts'
import { baseInitQuestions, listInitQuestions, type InitQuestion } from './questions.ts'
import { invalidAnswerError } from './invalid-answer.ts'

/** The value of each option. `node` lists all nodes that were given. */
export type InitOptionValues = Readonly<Partial<Record<Exclude<InitQuestion['option'], 'node'>, string>>> & {
  readonly node: readonly string[]
}

/** Prompts the user. Resolves to null at the end of input. */
export type PromptFunction = (question: string) => Promise<string | null>

/**
 * If the options name a node, nothing is prompted and missing options get their defaults. Otherwise the user is
 * prompted for the rest; `ask` is null if there is no terminal.
 * Each answer is validated immediately. An invalid one is prompted for again with the reason or, if it came from an
 * option, throws a FailureError (exit 2). `name` is the default lab name.
 */
export async function collectInitAnswers(
  given: InitOptionValues,
  name: string,
  renderers: readonly Renderer[],
  ask: PromptFunction | null,
): Promise<InitAnswers> {
  if (given.node.length === 0 && ask === null) throw noTerminalError
  let answers = defaultAnswers(name)
  const carriers = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  for (const question of listInitQuestions(carriers)) {
    const { option, defaultAnswer } = question
    const applyAnswer: ApplyAnswer = (before, text) =>
      requireValidAnswers(option, question.applyAnswer(before, text), renderers)
    const values = [given[option] ?? []].flat()
    if (values.length > 0) answers = values.reduce(applyAnswer, answers)
    else if (given.node.length === 0 && ask !== null)
      answers = await promptUntilValid(question, answers, applyAnswer, ask)
    else answers = [defaultAnswer(answers) ?? []].flat().reduce(applyAnswer, answers)
  }
  return answers
}

/** Defaults for everything except the nodes, so that each answer can be validated as part of a complete lab. */
function defaultAnswers(name: string): InitAnswers {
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
  return baseInitQuestions.reduce<InitAnswers>((answers, { defaultAnswer, applyAnswer }) => {
    const text = defaultAnswer(answers)
    return text === null ? answers : applyAnswer(answers, text)
  }, blank)
}

type ApplyAnswer = (answers: InitAnswers, text: string) => InitAnswers

function requireValidAnswers(option: string, answers: InitAnswers, renderers: readonly Renderer[]): InitAnswers {
  const problem = firstAnswerError(answers, renderers)
  if (problem === null) return answers
  // The help text of the host-name rule refers to files, which do not exist yet.
  throw invalidAnswerError(problem.message, option, problem.rule === 'host-name' ? 'choose another name' : problem.help)
}

async function promptUntilValid(
  question: InitQuestion,
  before: InitAnswers,
  applyAnswer: ApplyAnswer,
  ask: PromptFunction,
): Promise<InitAnswers> {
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
function tryAnswer(answers: InitAnswers, text: string, applyAnswer: ApplyAnswer): [InitAnswers, reason: string] {
  try {
    return [applyAnswer(answers, text), '']
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return [answers, `  ${error.failure.what}\n  ${error.failure.next}\n`]
  }
}

const noTerminalError = new FailureError(
  {
    code: 'usage',
    what: 'no node was specified, and there is no terminal to prompt for one',
    where: '--node',
    now: 'nothing was written',
    next: 'specify each node: --node pve1=198.51.100.11/24 --node pve2=…; "quorate init --help" lists the other options',
  },
  2,
)
