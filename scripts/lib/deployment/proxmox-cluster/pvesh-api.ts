/** Queries the Proxmox VE API by running pvesh(1) on a node. */
import { requireCommandSuccess, type HostCommandRunner } from '../host/command-runner.ts'
import { createMalformedHostReplyError } from '../host/malformed-reply.ts'

export type PveApiRow = Readonly<Record<string, unknown>>

export interface PveClusterGuestSummary {
  readonly vmid: number
  readonly type: 'lxc' | 'qemu'
  readonly node: string
  readonly isRunning: boolean
  readonly memoryBytes: number
  /** The guest's HA state. Empty if HA does not manage the guest. */
  readonly ha: string
  /** The guest's lock, for example "backup". Empty if the guest is not locked. */
  readonly lock: string
  readonly tags: readonly string[]
  /** The resource pool. Absent if the guest is in none. */
  readonly pool?: string
}

/** Runs "pvesh get" and returns the objects in the response. A single object becomes a list of one. */
export async function queryPveApi(
  commands: HostCommandRunner,
  node: string,
  path: string,
  ...args: readonly string[]
): Promise<readonly PveApiRow[]> {
  const result = await commands.query(node, ['pvesh', 'get', path, ...args, '--output-format', 'json'])
  return parsePveApiRows(node, requireCommandSuccess(node, `pvesh get ${path}`, result))
}

export function parsePveApiRows(host: string, json: string): readonly PveApiRow[] {
  try {
    return [JSON.parse(json) as unknown]
      .flat()
      .filter((row): row is PveApiRow => typeof row === 'object' && row !== null)
  } catch (error) {
    throw createMalformedHostReplyError(host, 'it is not JSON', error)
  }
}

/**
 * Converts a string or number to a string, because the Perl API mixes up the two types. Returns '' for any other value.
 */
export function pveApiValueToString(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : ''
}

/**
 * Lists all guests in the node's cluster, including those outside the lab. `isRunning` can be up to ten seconds old.
 */
export async function listClusterGuests(
  commands: HostCommandRunner,
  queriedNode: string,
): Promise<readonly PveClusterGuestSummary[]> {
  const rows = await queryPveApi(commands, queriedNode, '/cluster/resources', '--type', 'vm')
  return rows.map(({ vmid, type, node, status, hastate, lock, tags, maxmem, pool }) => {
    if (
      (type !== 'lxc' && type !== 'qemu') ||
      !/^\d+ \w[\w.-]*$/.test(`${pveApiValueToString(vmid)} ${pveApiValueToString(node)}`)
    )
      throw createMalformedHostReplyError(queriedNode, 'a guest has no VMID, type or node')
    return {
      vmid: Number(vmid),
      type,
      node: pveApiValueToString(node),
      memoryBytes: Number(maxmem ?? 0),
      isRunning: status === 'running',
      ha: hastate === 'ignored' ? '' : pveApiValueToString(hastate),
      lock: pveApiValueToString(lock),
      tags: pveApiValueToString(tags).split(';'),
      ...(typeof pool === 'string' ? { pool } : {}),
    }
  })
}

/**
 * Returns the memory that a node can give to another guest while keeping 1 GiB free. NaN if the node does not report
 * its memory.
 */
export async function querySpareMemoryBytes(commands: HostCommandRunner, node: string): Promise<number> {
  const [{ memory } = {}] = await queryPveApi(commands, node, `/nodes/${node}/status`)
  const { total, used } = (memory ?? {}) as PveApiRow
  return Number(total) - Number(used) - 2 ** 30
}

/**
 * Returns the --bwlimit option that keeps a migration, backup or restore from saturating the link that corosync uses.
 * The limit is the datacenter's default, or 10 MiB/s if none is set.
 */
export async function queryPveBwlimitArgs(commands: HostCommandRunner, node: string): Promise<readonly string[]> {
  const [{ bwlimit } = {}] = await queryPveApi(commands, node, '/cluster/options')
  return ['--bwlimit', /default\W+([1-9]\d*)/.exec(JSON.stringify(bwlimit ?? ''))?.[1] ?? '10240']
}
