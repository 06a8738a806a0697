/** `quorate completion`: prints a shell completion script. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { completionScriptGenerators } from './completion/shell-scripts.ts'
import { buildCompletionSpecs, type CommandTreeNode, type CompletionSpec } from './completion/completion-specs.ts'
import type { LabSchema } from './lib/definition/schema/schema.ts'
import { explainTopicNames } from './lib/definition/schema/explain-topics.ts'
import type { ExitCode } from './lib/failure.ts'
import { packageRoot } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'

export interface CompletionOptions {
  /** Positional argument: the shell. */
  readonly words: readonly string[]
  readonly json: boolean
}

/** `program` is the root command, with all subcommands registered. */
export async function completion(
  program: CommandTreeNode,
  options: CompletionOptions,
  terminal: Terminal,
): Promise<ExitCode> {
  // The argument parser has already rejected any other value.
  const [shell] = options.words as [keyof typeof completionScriptGenerators]
  const script = completionScriptGenerators[shell](buildCompletionSpecs(program).map(withExplainTopics))
  terminal.out(options.json ? `${JSON.stringify({ format: 1, shell, script })}\n` : script)
  return 0
}

/**
 * Adds the topics of `explain`. They are not declared as argument choices, because the command also accepts nested keys
 * and a lab's custom services.
 */
function withExplainTopics(spec: CompletionSpec): CompletionSpec {
  if (spec.verb !== 'explain') return spec
  const schema = JSON.parse(readFileSync(join(packageRoot, 'lab.schema.json'), 'utf8')) as LabSchema
  return { ...spec, words: Object.fromEntries(explainTopicNames(schema).map((name) => [name, ''])) }
}
