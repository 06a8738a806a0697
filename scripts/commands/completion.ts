/** `quorate completion`: prints a shell completion script. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { completionScriptGenerators } from '../cli/completion/shell-scripts.ts'
import {
  buildShellCompletionSpecs,
  type CliCommandTreeNode,
  type ShellCompletionSpec,
} from '../cli/completion/completion-specs.ts'
import type { LabJsonSchema } from '../lib/definition/schema/schema.ts'
import { listExplainCommandTopics } from '../lib/definition/schema/explain-topics.ts'
import type { ExitCode } from '../lib/failure.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printJsonLine } from '../cli/print-result.ts'

export interface ShellCompletionCommandOptions {
  /** Positional argument: the shell. */
  readonly positionals: readonly string[]
  readonly json: boolean
}

/** `program` is the root command, with all subcommands registered. */
export async function runShellCompletionCommand(
  program: CliCommandTreeNode,
  options: ShellCompletionCommandOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  // The argument parser has already rejected any other value.
  const [shell] = options.positionals as [keyof typeof completionScriptGenerators]
  const script = completionScriptGenerators[shell](buildShellCompletionSpecs(program).map(withExplainTopics))
  if (options.json) printJsonLine(terminal, { format: 1, shell, script })
  else terminal.out(script)
  return 0
}

/**
 * Adds the topics of `explain`. They are not declared as argument choices, because the command also accepts nested keys
 * and a lab's custom services.
 */
function withExplainTopics(spec: ShellCompletionSpec): ShellCompletionSpec {
  if (spec.commandPath !== 'explain') return spec
  const schema = JSON.parse(readFileSync(join(quoratePackageRoot, 'lab.schema.json'), 'utf8')) as LabJsonSchema
  return { ...spec, words: Object.fromEntries(listExplainCommandTopics(schema).map((name) => [name, ''])) }
}
