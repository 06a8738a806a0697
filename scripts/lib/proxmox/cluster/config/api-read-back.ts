/** Verifies through the API that Proxmox VE accepts the files that a step has written, before the step is confirmed. */
import { queryPveList, queryPveObject, type PveQueryRunner } from '../../pvesh.ts'
import type { Session } from '../../../hosts/session.ts'
import { createQueryRunner } from '../../../hosts/command-runner.ts'
import { sumBy } from '../../../../../renderers/shared/collections.ts'
import type { PveConfigFileName } from './config-files.ts'

/** The checks to run after a file has been written. */
export interface ReadBackCheck {
  readonly file: PveConfigFileName
  /** The entries that the API must list. Empty if the node has no real API. */
  readonly names: readonly string[]
}

/** The time to allow for one API call on a busy node. */
const apiCallSeconds = 15

/** `name` is as in the entry's file. `errors` says why Proxmox VE ignores the entry, and is empty if it does not. */
type Entry = readonly [name: string, errors: string]

export function estimateReadBackSeconds(checks: readonly ReadBackCheck[]): number {
  return apiCallSeconds * sumBy(checks, countApiCalls)
}

function countApiCalls({ file, names }: ReadBackCheck): number {
  if (names.length === 0) return 0
  if (file === 'user.cfg') return hasUsers(names) ? 4 : 3
  return file === 'jobs.cfg' && names.some((name) => !/^quorate-(?:daily|weekly)$/.test(name)) ? 2 : 1
}

/** Returns a message for each failed check. */
export async function verifyConfigThroughPveApi(
  session: Session,
  node: string,
  { file, names }: ReadBackCheck,
): Promise<readonly string[]> {
  if (names.length === 0) return []
  const listed = new Map(await listEntries(createQueryRunner(session), node, { file, names }))
  // Group members and permissions are not verified, because the users that they refer to may be created later.
  const expected = file === 'user.cfg' ? names.filter((name) => /^(?:user|group|role|pool) \S+$/.test(name)) : names
  return expected.flatMap((name) => {
    const errors = listed.get(name)
    if (errors === undefined) return [`Proxmox VE does not list "${name}" from /etc/pve/${file}`]
    return errors === '' ? [] : [`Proxmox VE ignores "${name}" in /etc/pve/${file}: ${errors}`]
  })
}

function hasUsers(names: readonly string[]): boolean {
  return names.some((name) => name.startsWith('user '))
}

function listEntries(commands: PveQueryRunner, node: string, check: ReadBackCheck): Promise<Entry[]> {
  const { file, names } = check
  const list = async (path: string, idKey: string, prefix = '') => {
    const rows = await queryPveList(commands, node, path)
    return rows.map(({ text }): Entry => [prefix + text(idKey).replace(/^\w+:/, ''), text('errors')])
  }
  const readers: Readonly<Record<PveConfigFileName, () => Promise<Entry[]>>> = {
    'datacenter.cfg': async () =>
      (await queryPveObject(commands, node, '/cluster/options')).keys.map((key) => [key, '']),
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
  return readers[file]()
}
