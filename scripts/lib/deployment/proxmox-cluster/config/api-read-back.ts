/** Verifies through the API that Proxmox VE accepts the files that a step has written, before the step is confirmed. */
import { queryPveApi, pveApiValueToString, type PveApiRow } from '../pvesh-api.ts'
import { createHostCommandRunner, type HostCommandRunner } from '../../host/command-runner.ts'
import type { Session } from '../../host/session.ts'
import { wallClock } from '../../wall-clock.ts'
import { findBackupsLostToRetention, listUnprotectedBackups, type BackupRetentionChange } from './backup-loss.ts'
import type { PveConfigFileName, PveConfigFileSection } from './config-files.ts'

/** The checks to run after a file has been written. */
export interface PveConfigReadBackCheck {
  readonly file: PveConfigFileName
  /** The entries that the API must list. Empty if the node has no real API. */
  readonly names: readonly string[]
  /** The storages that this run adds. The backups on them could not be listed before the storages were added. */
  readonly newStorages: readonly NewBackupStorage[]
}

export interface NewBackupStorage {
  readonly storage: PveConfigFileSection
  readonly nodes: readonly string[]
  readonly changes: readonly BackupRetentionChange[]
}

/** The time to allow for one API call on a busy node. */
const apiCallSeconds = 15

export function estimatePveApiReadBackSeconds(checks: readonly PveConfigReadBackCheck[]): number {
  return checks.reduce((sum, { file, names, newStorages }) => {
    const lists =
      names.length === 0
        ? 0
        : file === 'user.cfg'
          ? 3 + Number(hasUsers(names))
          : 1 + Number(file === 'jobs.cfg' && names.some((name) => !/^quorate-(?:daily|weekly)$/.test(name)))
    return sum + apiCallSeconds * (lists + 2 * newStorages.length)
  }, 0)
}

/** Returns a message for each failed check. `now` is in milliseconds. */
export async function verifyConfigThroughPveApi(
  session: Session,
  node: string,
  { file, names, newStorages }: PveConfigReadBackCheck,
  now: number,
) {
  const commands = createHostCommandRunner(session, wallClock, () => Promise.resolve())
  const failures =
    names.length === 0 ? [] : findIgnoredEntries(file, names, await listEntries(commands, node, file, names))
  for (const { storage, nodes, changes } of newStorages) {
    const backups = await listUnprotectedBackups(session, nodes, storage)
    if (typeof backups === 'string') continue
    const losses = changes.flatMap((change) => findBackupsLostToRetention(change, backups, now) ?? [])
    failures.push(...losses.map(({ what, fix, accept }) => `${what} (${fix}, or add --accept-loss ${accept})`))
  }
  return failures
}

function findIgnoredEntries(
  file: PveConfigFileName,
  names: readonly string[],
  listed: ReadonlyMap<string, PveApiRow>,
): string[] {
  // Group members and permissions are not verified, because the users that they refer to may be created later.
  const expected = file === 'user.cfg' ? names.filter((name) => /^(?:user|group|role|pool) \S+$/.test(name)) : names
  return expected.flatMap((name) => {
    const row = listed.get(name)
    if (row === undefined) return [`Proxmox VE does not list "${name}" from /etc/pve/${file}`]
    const errors = row['errors']
    return errors === undefined ? [] : [`Proxmox VE ignores "${name}" in /etc/pve/${file}: ${JSON.stringify(errors)}`]
  })
}

function hasUsers(names: readonly string[]): boolean {
  return names.some((name) => name.startsWith('user '))
}

/** Returns the API's entries, keyed by the names that they have in the file. */
async function listEntries(
  commands: HostCommandRunner,
  node: string,
  file: PveConfigFileName,
  names: readonly string[],
): Promise<ReadonlyMap<string, PveApiRow>> {
  const list = async (path: string, key: string, prefix = '') =>
    (await queryPveApi(commands, node, path)).map(
      (row) => [`${prefix}${pveApiValueToString(row[key]).replace(/^\w+:/, '')}`, row] as const,
    )
  const readers: Readonly<Record<PveConfigFileName, () => Promise<readonly (readonly [string, PveApiRow])[]>>> = {
    'datacenter.cfg': async () =>
      (await queryPveApi(commands, node, '/cluster/options')).flatMap((row) =>
        Object.keys(row).map((key) => [key, {}] as const),
      ),
    'domains.cfg': () => list('/access/domains', 'realm'),
    'ha/groups.cfg': () => list('/cluster/ha/groups', 'group'),
    'ha/resources.cfg': () => list('/cluster/ha/resources', 'sid'),
    'ha/rules.cfg': () => list('/cluster/ha/rules', 'rule'),
    'jobs.cfg': async () => {
      const backups = await list('/cluster/backup', 'id')
      const isComplete = names.every((name) => backups.some(([id]) => id === name))
      return isComplete ? backups : [...backups, ...(await list('/cluster/jobs/realm-sync', 'id'))]
    },
    'storage.cfg': () => list('/storage', 'storage'),
    'user.cfg': async () => [
      ...(hasUsers(names) ? await list('/access/users', 'userid', 'user ') : []),
      ...(await list('/access/groups', 'groupid', 'group ')),
      ...(await list('/access/roles', 'roleid', 'role ')),
      ...(await list('/pools', 'poolid', 'pool ')),
    ],
  }
  return new Map(await readers[file]())
}
