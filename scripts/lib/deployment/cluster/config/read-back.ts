/** After a step has written Proxmox VE's files, and before it is confirmed: what the API makes of them. */
import { apiRows, textOf, type Row } from '../api.ts'
import { commandsOver, type Commands } from '../../host/commands.ts'
import type { Session } from '../../host/session.ts'
import { wallClock } from '../../wall-clock.ts'
import { findBackupLoss, listBackups, type RetentionChange } from './backup-loss.ts'
import type { ConfigName, Section } from './config-files.ts'

/** What has to be checked once a file is written. */
export interface ReadBack {
  readonly file: ConfigName
  /** The entries that the API has to list. Empty if the node has no real API. */
  readonly names: readonly string[]
  /** Storages that come with this run, whose backups could not be listed before. */
  readonly newStorages: readonly NewStorage[]
}

export interface NewStorage {
  readonly storage: Section
  readonly nodes: readonly string[]
  readonly changes: readonly RetentionChange[]
}

/** On a busy node. Seconds. */
const callSeconds = 15

export function secondsToReadBack(all: readonly ReadBack[]): number {
  return all.reduce((sum, { file, names, newStorages }) => {
    const lists = names.length === 0 ? 0 : file === 'user.cfg' ? 3 : 1
    return sum + callSeconds * (lists + 2 * newStorages.length)
  }, 0)
}

/** The faults, if any. `now`: milliseconds. */
export async function readBack(session: Session, node: string, { file, names, newStorages }: ReadBack, now: number) {
  const commands = commandsOver(session, wallClock, () => Promise.resolve())
  const faults = names.length === 0 ? [] : findUnused(file, names, await listEntries(commands, node, file))
  for (const { storage, nodes, changes } of newStorages) {
    const backups = await listBackups(session, nodes, storage)
    if (typeof backups === 'string') continue
    const losses = changes.flatMap((change) => findBackupLoss(change, backups, now) ?? [])
    faults.push(...losses.map(({ what, fix, accept }) => `${what} (${fix}, or add --accept-loss ${accept})`))
  }
  return faults
}

function findUnused(file: ConfigName, names: readonly string[], listed: ReadonlyMap<string, Row>): string[] {
  // Members and permissions are left out, because their users may appear later.
  const expected = file === 'user.cfg' ? names.filter((name) => /^(?:group|role|pool) \S+$/.test(name)) : names
  return expected.flatMap((name) => {
    const row = listed.get(name)
    if (row === undefined) return [`Proxmox VE does not list "${name}" of /etc/pve/${file}`]
    const errors = row['errors']
    return errors === undefined ? [] : [`Proxmox VE ignores "${name}" of /etc/pve/${file}: ${JSON.stringify(errors)}`]
  })
}

/** By the names that the entries have in the file. */
async function listEntries(commands: Commands, node: string, file: ConfigName): Promise<ReadonlyMap<string, Row>> {
  const list = async (path: string, key: string, prefix = '') =>
    (await apiRows(commands, node, path)).map(
      (row) => [`${prefix}${textOf(row[key]).replace(/^\w+:/, '')}`, row] as const,
    )
  const readers: Readonly<Record<ConfigName, () => Promise<readonly (readonly [string, Row])[]>>> = {
    'datacenter.cfg': async () =>
      (await apiRows(commands, node, '/cluster/options')).flatMap((row) =>
        Object.keys(row).map((key) => [key, {}] as const),
      ),
    'domains.cfg': () => list('/access/domains', 'realm'),
    'ha/groups.cfg': () => list('/cluster/ha/groups', 'group'),
    'ha/resources.cfg': () => list('/cluster/ha/resources', 'sid'),
    'ha/rules.cfg': () => list('/cluster/ha/rules', 'rule'),
    'jobs.cfg': () => list('/cluster/backup', 'id'),
    'storage.cfg': () => list('/storage', 'storage'),
    'user.cfg': async () => [
      ...(await list('/access/groups', 'groupid', 'group ')),
      ...(await list('/access/roles', 'roleid', 'role ')),
      ...(await list('/pools', 'poolid', 'pool ')),
    ],
  }
  return new Map(await readers[file]())
}
