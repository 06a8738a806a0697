/** Types and helpers for registering a command with its options, its example and its lazily loaded module. */
import type { Command } from 'commander'
import type { ExitCode } from '../../lib/failure.ts'
import type { TerminalOutput } from '../terminal.ts'

/** The entry function that a command's module exports. */
export type CliCommandHandler<Options> = (options: Options, terminal: TerminalOutput) => Promise<ExitCode>

/** Registers a command. A name such as "secrets set" puts it in a command group. */
export type RegisterCliCommand = <Options>(
  name: string,
  summary: string,
  example: string,
  load: () => Promise<CliCommandHandler<Options>>,
) => Command

export function withLabOption(add: RegisterCliCommand): RegisterCliCommand {
  return (...command) => add(...command).option('--lab <dir>', "the lab's folder", 'lab')
}

export function withLabAndSshOptions(add: RegisterCliCommand): RegisterCliCommand {
  const addWithLab = withLabOption(add)
  return (...command) =>
    addWithLab(...command)
      .option('--identity <file>', 'SSH private key (default: the keys that ssh uses)')
      .option('--known-hosts <file>', "pinned SSH host keys (default: known_hosts in the lab's folder)")
}
