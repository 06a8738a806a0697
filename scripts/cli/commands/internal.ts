/** Registers the commands that serve quorate itself: shell completion and hidden child processes. */
import { Argument, type Command } from 'commander'
import type { ShellCompletionCommandOptions } from '../../commands/completion.ts'
import type { RegisterCliCommand, CliCommandHandler } from './add-command.ts'

/** Takes `program` because completion has to list all other commands. */
export function registerShellCompletionCommand(add: RegisterCliCommand, program: Command): void {
  const load = async (): Promise<CliCommandHandler<ShellCompletionCommandOptions>> => {
    const { runShellCompletionCommand } = await import('../../commands/completion.ts')
    return async (options, terminal) => await runShellCompletionCommand(program, options, terminal)
  }
  add('completion', 'print a shell completion script', 'completion bash', load).addArgument(
    new Argument('<shell>', 'your shell').choices(['bash', 'zsh', 'fish']),
  )
}

/** Registers the hidden commands that `rehearse` and `bench` start as child processes. */
export function registerSubprocessCliCommands(
  program: Command,
  run: (parent: 'rehearse' | 'bench', part: string, lab: string) => Promise<void>,
): void {
  for (const parent of ['rehearse', 'bench'] as const) {
    program
      .command(`${parent}-part <part>`, { hidden: true })
      .option('--lab <dir>', "the lab's folder", 'lab')
      .action((part: string, { lab }: { lab: string }) => run(parent, part, lab))
  }
}
