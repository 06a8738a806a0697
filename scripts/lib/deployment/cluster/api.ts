/** What Proxmox VE says of its guests, asked on a node by pvesh(1). */
import { printed, type Commands } from '../host/commands.ts'
import { garbled } from '../host/garbled.ts'

export type Row = Readonly<Record<string, unknown>>

export interface LiveGuest {
  readonly vmid: number
  readonly type: 'lxc' | 'qemu'
  readonly node: string
  readonly isRunning: boolean
  readonly memoryBytes: number
  /** Its state there; empty where HA does not look after it. */
  readonly ha: string
  /** "backup"; empty where nobody is at work on it. */
  readonly lock: string
  readonly tags: readonly string[]
}

/** The objects of an answer, one or many. */
export async function apiRows(
  commands: Commands,
  node: string,
  path: string,
  ...words: readonly string[]
): Promise<readonly Row[]> {
  const answer = await commands.ask(node, ['pvesh', 'get', path, ...words, '--output-format', 'json'])
  return rowsIn(node, printed(node, `pvesh get ${path}`, answer))
}

export function rowsIn(host: string, json: string): readonly Row[] {
  try {
    return [JSON.parse(json) as unknown].flat().filter((row): row is Row => typeof row === 'object' && row !== null)
  } catch (error) {
    throw garbled(host, 'it is not JSON', error)
  }
}

/** Perl writes a number as text now and then, and text as a number. Empty for all else. */
export function textOf(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : ''
}

/** All guests of the node's cluster, in the lab or not. Whether one runs is up to ten seconds old. */
export async function liveGuests(commands: Commands, asked: string): Promise<readonly LiveGuest[]> {
  const rows = await apiRows(commands, asked, '/cluster/resources', '--type', 'vm')
  return rows.map(({ vmid, type, node, status, hastate, lock, tags, maxmem }) => {
    if ((type !== 'lxc' && type !== 'qemu') || !/^\d+ \w[\w.-]*$/.test(`${textOf(vmid)} ${textOf(node)}`))
      throw garbled(asked, 'a guest has no number, kind or node')
    return {
      vmid: Number(vmid),
      type,
      node: textOf(node),
      memoryBytes: Number(maxmem ?? 0),
      isRunning: status === 'running',
      ha: hastate === 'ignored' ? '' : textOf(hastate),
      lock: textOf(lock),
      tags: textOf(tags).split(';'),
    }
  })
}

/** What a node can give to one more guest, and keep 1 GiB. Bytes; NaN where it does not say. */
export async function spareMemory(commands: Commands, node: string): Promise<number> {
  const [{ memory } = {}] = await apiRows(commands, node, `/nodes/${node}/status`)
  const { total, used } = (memory ?? {}) as Row
  return Number(total) - Number(used) - 2 ** 30
}

/** The option that keeps a migration, backup or restore from filling the line with the votes: 10 MiB/s, where the datacenter sets no limit of its own. */
export async function bandwidthLimit(commands: Commands, node: string): Promise<readonly string[]> {
  const [{ bwlimit } = {}] = await apiRows(commands, node, '/cluster/options')
  return ['--bwlimit', /default\W+([1-9]\d*)/.exec(JSON.stringify(bwlimit ?? ''))?.[1] ?? '10240']
}
