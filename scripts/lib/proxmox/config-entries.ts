/** Queries which entries of the files in /etc/pve Proxmox VE has accepted. */
import { queryPveList, queryPveObject, type PveQueryRunner } from './pvesh.ts'

export interface PveListedEntry {
  /** The name that the entry has in its file. */
  readonly name: string
  /** Why Proxmox VE ignores the entry. Null if it does not. */
  readonly errors: string | null
}

/** `idKey` is the field that identifies an entry of the list at `path`. */
export async function listConfigEntries(
  commands: PveQueryRunner,
  node: string,
  path: string,
  idKey: string,
): Promise<readonly PveListedEntry[]> {
  const rows = await queryPveList(commands, node, path)
  return rows.map(({ text }) => ({ name: text(idKey).replace(/^\w+:/, ''), errors: text('errors') || null }))
}

export async function listDatacenterOptions(
  commands: PveQueryRunner,
  node: string,
): Promise<readonly PveListedEntry[]> {
  return (await queryPveObject(commands, node, '/cluster/options')).keys.map((name) => ({ name, errors: null }))
}
