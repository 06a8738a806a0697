/** `quorate completion`: a script by which a shell completes what is typed after "quorate". */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { scripts } from './completion/scripts.ts'
import { vocabularyOf, type Command, type Spoken } from './completion/vocabulary.ts'
import type { LabSchema } from './lib/definition/schema/schema.ts'
import { topicNames } from './lib/definition/schema/topics.ts'
import type { Exit } from './lib/failure.ts'
import { packageRoot } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'

export interface CompletionOptions {
  /** The shell. */
  readonly words: readonly string[]
  readonly json: boolean
}

/** `program`: the command line, all verbs included. */
export async function completion(program: Command, options: CompletionOptions, terminal: Terminal): Promise<Exit> {
  // The command line takes no other words.
  const [shell] = options.words as [keyof typeof scripts]
  const script = scripts[shell](vocabularyOf(program).map(withTopics))
  terminal.out(options.json ? `${JSON.stringify({ format: 1, shell, script })}\n` : script)
  return 0
}

/** What can be explained is no choice of the command line's: keys of it are taken as well, and services of a lab's own. */
function withTopics(spoken: Spoken): Spoken {
  if (spoken.verb !== 'explain') return spoken
  const schema = JSON.parse(readFileSync(join(packageRoot, 'lab.schema.json'), 'utf8')) as LabSchema
  return { ...spoken, words: Object.fromEntries(topicNames(schema).map((name) => [name, ''])) }
}
