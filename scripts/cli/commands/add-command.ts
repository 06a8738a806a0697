/** Types and helpers for registering a command with its options, its example and its lazily loaded module. */
import type { Command } from 'commander'
import type { ExitCode } from '../../lib/failure.ts'
import type { HostConnectorAndClock } from '../host-transport.ts'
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

/** Registers a command that connects to the hosts of the lab in --lab. */
export type RegisterHostCliCommand = <Options extends { readonly lab: string }>(
  name: string,
  summary: string,
  example: string,
  load: () => Promise<
    (options: Options, terminal: TerminalOutput, transport: HostConnectorAndClock) => Promise<ExitCode>
  >,
) => Command

export function withAdviceNotes(add: RegisterCliCommand): RegisterHostCliCommand {
  return (name, summary, example, load) =>
    add(name, summary, example, async () => {
      const [run, { runWithAdviceNotes }] = await Promise.all([load(), import('../advice-notes.ts')])
      return (options: Parameters<typeof run>[0], terminal) =>
        runWithAdviceNotes(options.lab, terminal, (watched, transport) => run(options, watched, transport))
    })
}

export function addLabFolderCliOption(command: Command): Command {
  return command.option('--lab <dir>', "the lab's folder", 'lab')
}

export function addSshAccessCliOptions(command: Command): Command {
  return addLabFolderCliOption(command)
    .option('--identity <file>', 'SSH private key (default: the keys that ssh uses)')
    .option('--known-hosts <file>', "pinned SSH host keys (default: known_hosts in the lab's folder)")
}
