/** `quorate explain`: what the lab's files, services and keys mean, from the schema that the editor and `check` read. */
import { resolve } from 'node:path'
import { explanations, type Explanation } from './lib/definition/schema/explanation.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { assembleSchema } from './lib/definition/schema/schema.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { explanationText, topicsText } from './lib/review/text/explanation-text.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import { nearest } from '../renderers/shared/nearest.ts'
import type { LabOptions } from './cli/options.ts'

export interface ExplainOptions extends LabOptions {
  /** The lab's folder; its repository may have services of its own. The folder need not be there. */
  /** Each a file, a service or a key: "nodes", "haproxy", "haproxy.backends.port". */
  readonly words: readonly string[]
}

/** Prints what each word means, or what there is. Throws a FailureError (exit 2) for a word that nobody knows. */
export async function explain({ lab, json, words }: ExplainOptions, terminal: Terminal): Promise<Exit> {
  const topics = explanations(assembleSchema(await loadRenderers(repoRootOf(resolve(lab)))))
  const wanted = words.length === 0 ? topics : words.map((word) => named(word, topics))
  if (json) terminal.out(`${JSON.stringify({ format: 1, explanations: wanted }, null, 2)}\n`)
  else if (words.length === 0) terminal.out(topicsText(topics, terminal.columns))
  else terminal.out(wanted.map((each) => explanationText(each, terminal.columns)).join('\n'))
  return 0
}

function named(word: string, topics: readonly Explanation[]): Explanation {
  const all = topics.flatMap(withKeys)
  const found = all.find(({ key }) => short(key) === short(word))
  if (found !== undefined) return found
  const meant = nearest(
    word,
    all.map(({ key }) => short(key)),
  )
  const next = meant === null ? '"quorate explain" lists everything' : `did you mean "quorate explain ${meant}"?`
  const what = `the lab has no file, service or key ${JSON.stringify(word)}`
  throw new FailureError({ code: 'unknown-name', what, where: 'command line', now: 'nothing was explained', next }, 2)
}

/** NAME, for a name that the user gives, may be left out. */
function short(key: string): string {
  return key
    .split('.')
    .filter((step) => step !== 'NAME')
    .join('.')
}

function withKeys(explanation: Explanation): readonly Explanation[] {
  return [explanation, ...explanation.keys.flatMap(withKeys)]
}
