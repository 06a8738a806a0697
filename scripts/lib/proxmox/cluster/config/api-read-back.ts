/** Verifies through the API that Proxmox VE accepts the files that a step has written, before the step is confirmed. */
import { listConfigEntries, listDatacenterOptions, type PveListedEntry } from '../../config-entries.ts'
import type { PveQueryRunner } from '../../pvesh.ts'
import type { Session } from '../../../hosts/session.ts'
import type { PveConfigFileName } from './config-files.ts'
import { createQueryRunner } from '../../../hosts/command-runner.ts'

/** The checks to run after a file has been written. */
export interface PveConfigReadBackCheck {
  readonly file: PveConfigFileName
  /** The entries that the API must list. Empty if the node has no real API. */
  readonly names: readonly string[]
}

/** The time to allow for one API call on a busy node. */
const apiCallSeconds = 15

export function estimatePveApiReadBackSeconds(checks: readonly PveConfigReadBackCheck[]): number {
  return checks.reduce((sum, { file, names }) => {
    const lists =
      names.length === 0
        ? 0
        : file === 'user.cfg'
          ? 3 + Number(hasUsers(names))
          : 1 + Number(file === 'jobs.cfg' && names.some((name) => !/^quorate-(?:daily|weekly)$/.test(name)))
    return sum + apiCallSeconds * lists
  }, 0)
}

/** Returns a message for each failed check. */
export async function verifyConfigThroughPveApi(
  session: Session,
  node: string,
  { file, names }: PveConfigReadBackCheck,
): Promise<readonly string[]> {
  if (names.length === 0) return []
  return findIgnoredEntries(file, names, await listEntries(createQueryRunner(session), node, file, names))
}

function findIgnoredEntries(
  file: PveConfigFileName,
  names: readonly string[],
  listed: readonly PveListedEntry[],
): string[] {
  // Group members and permissions are not verified, because the users that they refer to may be created later.
  const expected = file === 'user.cfg' ? names.filter((name) => /^(?:user|group|role|pool) \S+$/.test(name)) : names
  return expected.flatMap((name) => {
    const errors = listed.findLast((entry) => entry.name === name)?.errors
    if (errors === undefined) return [`Proxmox VE does not list "${name}" from /etc/pve/${file}`]
    return errors === null ? [] : [`Proxmox VE ignores "${name}" in /etc/pve/${file}: ${errors}`]
  })
}

function hasUsers(names: readonly string[]): boolean {
  return names.some((name) => name.startsWith('user '))
}

async function listEntries(
  commands: PveQueryRunner,
  node: string,
  file: PveConfigFileName,
  names: readonly string[],
): Promise<readonly PveListedEntry[]> {
  const list = async (path: string, key: string, prefix = '') =>
    (await listConfigEntries(commands, node, path, key)).map(({ name, errors }) => ({ name: prefix + name, errors }))
  const readers: Readonly<Record<PveConfigFileName, () => Promise<readonly PveListedEntry[]>>> = {
    'datacenter.cfg': () => listDatacenterOptions(commands, node),
    'domains.cfg': () => list('/access/domains', 'realm'),
    'ha/groups.cfg': () => list('/cluster/ha/groups', 'group'),
    'ha/resources.cfg': () => list('/cluster/ha/resources', 'sid'),
    'ha/rules.cfg': () => list('/cluster/ha/rules', 'rule'),
    'jobs.cfg': async () => {
      const backups = await list('/cluster/backup', 'id')
      const isComplete = names.every((name) => backups.some((job) => job.name === name))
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
  return await readers[file]()
}
