/** How a verb is added to the command line: with its options, its example, and the module that it is loaded from when it is called. */
import type { Command } from 'commander'
import type { Exit } from '../../lib/failure.ts'
import type { Terminal } from '../terminal.ts'

/** What a verb's module exports. */
export type Verb<Options> = (options: Options, terminal: Terminal) => Promise<Exit>

/** Adds a verb to the command line: name ("secrets set" is one of a group's), what it does, an example, what loads it. */
export type Add = <Options>(
  name: string,
  summary: string,
  example: string,
  load: () => Promise<Verb<Options>>,
) => Command

export function withLab(verb: Command): Command {
  return verb.option('--lab <dir>', "the lab's folder", 'lab')
}

export function withHosts(verb: Command): Command {
  return withLab(verb)
    .option('--identity <file>', 'private key for SSH; without it, the keys of the SSH agent')
    .option('--known-hosts <file>', "the hosts' pinned keys (default: known_hosts in the lab's folder)")
}
