/** The verbs that are about the program itself. */
import { Argument, type Command } from 'commander'
import type { CompletionOptions } from '../../completion.ts'
import type { Add, Verb } from './add.ts'

/** The verb that knows all others of the program. */
export function addCompletion(add: Add, program: Command): void {
  const load = async (): Promise<Verb<CompletionOptions>> => {
    const { completion } = await import('../../completion.ts')
    return async (options, terminal) => await completion(program, options, terminal)
  }
  add(
    'completion',
    'print a script that lets a shell complete commands and options',
    'completion bash',
    load,
  ).addArgument(new Argument('<shell>', 'the shell that you use').choices(['bash', 'zsh', 'fish']))
}

/** What a rehearsal and a benchmark start by themselves; nobody else calls them. */
export function addParts(
  program: Command,
  run: (of: 'rehearse' | 'bench', part: string, lab: string) => Promise<void>,
): void {
  for (const of of ['rehearse', 'bench'] as const) {
    program
      .command(`${of}-part <part>`, { hidden: true })
      .option('--lab <dir>', "the lab's folder", 'lab')
      .action((part: string, { lab }: { lab: string }) => run(of, part, lab))
  }
}
