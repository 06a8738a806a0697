/**
 * Types of the contract table, which lists what quorate relies on when it calls a Proxmox VE program or reads one of
 * its files.
 */

/**
 * - simulated: the hosts of the demo and of most tests (scripts/lib/simulator/bin)
 * - rehearsal: the nodes of `quorate rehearse` (scripts/lib/rehearsal/machines/proxmox-doubles.ts)
 * - memory: the clusters in the tests of upkeep and maintenance (test/deployment/labs/memory-cluster.ts) and of the shutdown program
 *   (test/renderers/power/cluster_double.py); test/simulator/contract/memory.test.ts selects their rows
 * - zfs: ZFS on nodes with the real Proxmox VE programs (scripts/lib/rehearsal/proxmox/zfs.py); only for the rows in rows/zfs.ts
 */
export type DoubleName = 'simulated' | 'rehearsal' | 'memory' | 'zfs'
export type NodeName = 'pve1' | 'pve2'

/** The two sets of test doubles that are part of the product. */
export const shippedDoubles: readonly DoubleName[] = ['simulated', 'rehearsal']

/** `Number` accepts any JSON number, and `undefined` requires that the field is absent. */
export type ExpectedField = string | number | undefined | RegExp | NumberConstructor | ExpectedFields
export interface ExpectedFields {
  readonly [name: string]: ExpectedField
}

/** Commands are shell code and can use the variables and functions of set-up.sh. */
export interface ContractRow {
  readonly title: string
  /** Default: pve1. */
  readonly on?: NodeName
  readonly given?: string
  readonly umask?: string
  readonly call: string
  /** For a row about a file: its path below /etc/pve, with * for a node or VMID. */
  readonly file?: string
  /**
   * Default: 0. A Perl program that dies exits with the last errno or with 255, so the exact nonzero value is
   * meaningless. "any" is for a call whose exit code differs between versions, so that quorate must not rely on it. Its
   * test doubles exit with 0, which is the harder case.
   */
  readonly exit?: number | 'nonzero' | 'any'
  readonly stdout?: RegExp
  readonly stderr?: RegExp
  /** Standard output is a JSON object with these fields, or a list that contains one. */
  readonly json?: ExpectedFields
  /** A command to run after the call, and its expected output. */
  readonly effect?: readonly [string, RegExp]
  /**
   * The test doubles that implement this behaviour. All others must fail and report that they do not implement the
   * call.
   */
  readonly doubles: readonly DoubleName[]
  /**
   * Test doubles that implement the call but cannot reach this situation, with the reason. The row is skipped for them.
   */
  readonly except?: Readonly<Partial<Record<DoubleName, string>>>
}

/** Rows run in order, and may rely on earlier rows of their section only. */
export interface ContractSection {
  readonly name: string
  /**
   * one: only pve1 is used. separate: two nodes that are not in a cluster yet. cluster: pve1 and pve2 form a cluster.
   */
  readonly nodes: 'one' | 'separate' | 'cluster'
  /** Runs on pve1 before the first row. */
  readonly given?: string
  readonly rows: readonly ContractRow[]
  /** Runs on pve1 after the last row, on the real programs only. */
  readonly cleanUp?: string
}
