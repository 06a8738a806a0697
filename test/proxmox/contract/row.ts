/** The form of the contract table: what quorate relies on when it calls a Proxmox VE program or reads one of its files. */

/**
 * - simulated: the hosts of the demo and of most tests (scripts/lib/twin/embedded/bin)
 * - rehearsal: the nodes of `quorate rehearse` (scripts/lib/twin/machines/proxmox-node.ts)
 * - guests: HA, replication and backups in tests (test/twin/machines/inside/pve-guests.py)
 * - fencing: arming and disarming HA in tests (test/deployment/labs/ha-lab.ts)
 */
export type Double = 'simulated' | 'rehearsal' | 'guests' | 'fencing'
export type NodeName = 'pve1' | 'pve2'

/** The two sets of test doubles that are part of the product. */
export const shipped: readonly Double[] = ['simulated', 'rehearsal']
export const shippedAndGuests: readonly Double[] = [...shipped, 'guests']

/** `Number` accepts any JSON number, and `undefined` requires that the field is absent. */
export type Field = string | number | undefined | RegExp | NumberConstructor | Fields
export interface Fields {
  readonly [name: string]: Field
}

/** Commands are shell text. They have the variables and functions of set-up.sh. */
export interface Row {
  readonly title: string
  /** Default: pve1. */
  readonly on?: NodeName
  readonly given?: string
  readonly umask?: string
  readonly call: string
  /** For a row about a file: its path below /etc/pve, with * for a node or VMID. */
  readonly file?: string
  /** Default: 0. A Perl program that dies exits with the last errno, or with 255, so the value of a failure means nothing. */
  readonly exit?: number | 'nonzero'
  readonly stdout?: RegExp
  readonly stderr?: RegExp
  /** Standard output is a JSON object with these fields, or a list that contains one. */
  readonly json?: Fields
  /** A command, and what it prints afterwards. */
  readonly effect?: readonly [string, RegExp]
  /** The test doubles that behave like this. Every other one has to fail, and say that it does not implement the call. */
  readonly doubles: readonly Double[]
  /** Test doubles that implement the call but cannot get into this situation, with the reason. The row is not run on them. */
  readonly except?: Readonly<Partial<Record<Double, string>>>
}

/** Rows run in order, and may rely on earlier rows of their section only. */
export interface Section {
  readonly name: string
  /** one: only pve1 is used. separate: two nodes that are in no cluster yet. cluster: pve1 and pve2 are in one. */
  readonly nodes: 'one' | 'separate' | 'cluster'
  /** Runs on pve1 before the first row. */
  readonly given?: string
  readonly rows: readonly Row[]
  /** Runs on pve1 after the last row, on the real programs only. */
  readonly cleanUp?: string
}
