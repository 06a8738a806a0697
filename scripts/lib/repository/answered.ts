/** What a new lab is to be: from options, or from a person who is asked. */
import type { Renderer } from '../../../renderers/renderer.ts'
import { FailureError } from '../failure.ts'
import type { Answers } from './answers.ts'
import { firstMistake } from './lab-files.ts'
import { questions, questionsWith, type Question } from './questions.ts'
import { refusal } from './refusal.ts'

/** What each option says; of the nodes, every one that was named. */
export type Given = Readonly<Partial<Record<Exclude<Question['option'], 'node'>, string>>> & {
  readonly node: readonly string[]
}

/** Puts a question to a person; null: nobody is there any more. */
export type Ask = (question: string) => Promise<string | null>

/**
 * With a node among the options, they say it all, and what they leave out is as usual. Otherwise a person is asked for the rest; `ask` is null where
 * there is nobody. Every answer is held against the lab's rules at once: one that they refuse is asked for again, with the reason, or ends it with a
 * FailureError (exit 2). `name`: the usual one.
 */
export async function answered(
  given: Given,
  name: string,
  renderers: readonly Renderer[],
  ask: Ask | null,
): Promise<Answers> {
  if (given.node.length === 0 && ask === null) throw nobody
  let answers = usualAnswers(name)
  const carriers = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  for (const question of questionsWith(carriers)) {
    const { option, usual } = question
    const take: Take = (before, text) => sound(option, question.take(before, text), renderers)
    const said = [given[option] ?? []].flat()
    if (said.length > 0) answers = said.reduce(take, answers)
    else if (given.node.length === 0 && ask !== null) answers = await asked(question, answers, take, ask)
    else answers = [usual(answers) ?? []].flat().reduce(take, answers)
  }
  return answers
}

/** All but the nodes, so that what is answered can be held against a whole lab from the first question on. */
function usualAnswers(name: string): Answers {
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
  return questions.reduce<Answers>((answers, { usual, take }) => {
    const text = usual(answers)
    return text === null ? answers : take(answers, text)
  }, blank)
}

type Take = (answers: Answers, text: string) => Answers

function sound(option: string, answers: Answers, renderers: readonly Renderer[]): Answers {
  const mistake = firstMistake(answers, renderers)
  if (mistake === null) return answers
  // Its help is about files, which are not there yet.
  throw refusal(mistake.message, option, mistake.rule === 'host-name' ? 'choose another name' : mistake.help)
}

async function asked(question: Question, before: Answers, take: Take, ask: Ask): Promise<Answers> {
  const isNode = question.option === 'node'
  const usual = question.usual(before)
  if (usual === null && !isNode) return before
  let [answers, reason] = [before, '']
  for (;;) {
    const line = await ask(`${reason}${question.text}${usual === null ? '' : ` [${usual}]`}: `)
    if (line === null && question.isOptional === true && reason === '') return answers
    if (line === null) throw nobody
    const text = line.trim() === '' ? usual : line.trim()
    if (text === null && answers.nodes.length > 0) return answers
    ;[answers, reason] = text === null ? [answers, noNode] : attempted(answers, text, take)
    if (!isNode && reason === '') return answers
  }
}

const noNode = '  a lab has at least one node\n'

/** The answers with this one, or as they were and why. */
function attempted(answers: Answers, text: string, take: Take): [Answers, reason: string] {
  try {
    return [take(answers, text), '']
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return [answers, `  ${error.failure.what}\n  ${error.failure.next}\n`]
  }
}

const nobody = new FailureError(
  {
    code: 'usage',
    what: 'no node was named, and there is no terminal to ask on',
    where: '--node',
    now: 'nothing was written',
    next: 'name each: --node pve1=198.51.100.11/24 --node pve2=…; "quorate init --help" lists the other options',
  },
  2,
)
