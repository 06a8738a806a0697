/** Types and helpers for registering a command with its options, its example and its lazily loaded module. */
import type { Command } from 'commander'
import type { ExitCode } from '../../lib/failure.ts'
import type { Terminal } from '../terminal.ts'

/** The entry function that a command's module exports. */
export type CommandHandler<Options> = (options: Options, terminal: Terminal) => Promise<ExitCode>

/** Registers a command. A name such as "secrets set" puts it in a command group. */
export type AddCommand = <Options>(
  name: string,
  summary: string,
  example: string,
  load: () => Promise<CommandHandler<Options>>,
) => Command

export function withLabOption(command: Command): Command {
  return command.option('--lab <dir>', "the lab's folder", 'lab')
}

export function withHostOptions(command: Command): Command {
  return withLabOption(command)
    .option('--identity <file>', "SSH private key (default: the SSH agent's keys)")
    .option('--known-hosts <file>', "pinned SSH host keys (default: known_hosts in the lab's folder)")
}
