/** Checks changes to realms, and synchronises LDAP realms after a deployment. */
import { describeUsernameSource } from '../../../../../renderers/shared/formats/realm-usernames.ts'
import {
  parsePveSectionsById,
  splitPveSectionConfig,
  type PveSection,
} from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import { asFailure } from '../../../failure.ts'
import type { HostCommandRunner } from '../../../hosts/command-runner.ts'
import { truncateOutput } from '../../../hosts/truncate-output.ts'
import type { PveConfigChange, PveConfigProblem } from './config-files.ts'

/** The API refuses these changes too (pve-access-control 9.1.1, Auth/OpenId.pm). */
export function findRenamedRealmUsers(change: Pick<PveConfigChange, 'before' | 'after'>): PveConfigProblem[] {
  const previous = parsePveSectionsById(change.before['domains.cfg'])
  const source = ({ type, get }: PveSection) => describeUsernameSource(type, get('username-claim'))
  return [...parsePveSectionsById(change.after['domains.cfg'])].flatMap(([id, realm]) => {
    const old = previous.get(id)
    if (old === undefined || source(old) === source(realm)) return []
    const what = `the realm "${id}" takes user names from ${source(old)}, which cannot be changed to ${source(realm)}`
    return [{ what, fix: `keep the type and "usernameClaim" of "${id}", or give the lab's realm another name` }]
  })
}

/** The lab's entries of a file, by name. */
type EntriesOfFile = (file: 'domains.cfg' | 'jobs.cfg' | 'user.cfg') => Readonly<Record<string, string>>

/** Returns the enabled sync jobs that changed, whose realm changed, or whose users or groups got new permissions. */
export function selectDueRealmSyncJobs(before: EntriesOfFile, after: EntriesOfFile): readonly PveSection[] {
  const newRecords = Object.keys(after('user.cfg')).filter((name) => !Object.hasOwn(before('user.cfg'), name))
  const words = newRecords.flatMap((name) => name.split(' '))
  return [...parsePveSectionsById(Object.values(after('jobs.cfg')).join('\n')).values()].filter(({ id, type, get }) => {
    const realm = get('realm') ?? ''
    if (type !== 'realm-sync' || get('enabled') === '0') return false
    return (
      before('jobs.cfg')[id] !== after('jobs.cfg')[id] ||
      before('domains.cfg')[realm] !== after('domains.cfg')[realm] ||
      words.some((word) => word.endsWith(`@${realm}`) || word.endsWith(`-${realm}`))
    )
  })
}

/** Returns the text of jobs.cfg without the realm sync jobs that are among `ids`. */
export function removeRealmSyncJobs(jobsCfg: string, ids: readonly string[]): string {
  const spans = splitPveSectionConfig(jobsCfg)
  const others = spans.filter(({ section }) => section?.type !== 'realm-sync' || !ids.includes(section.id))
  return others.map(({ raw }) => raw).join('')
}

/**
 * Returns a warning if the sync failed, and otherwise null. This sync never removes users, groups or permissions,
 * because a mistake in the new settings could make all of them vanish.
 */
export async function syncRealm(
  commands: HostCommandRunner,
  node: string,
  { get }: PveSection,
): Promise<string | null> {
  const [realm = '', scope = 'both', enableNew = '1'] = [get('realm'), get('scope'), get('enable-new')]
  const argv = [
    'pvesh',
    'create',
    `/access/domains/${realm}/sync`,
    '--scope',
    scope,
    '--enable-new',
    enableNew,
    '--remove-vanished',
    'none',
  ]
  const output = await commands.run(node, argv).then(
    ({ stdout }) => stdout,
    (error: unknown) => asFailure(error).failure.what,
  )
  // pvesh exits 0 even if its task fails.
  if (/^successfully updated /m.test(output)) return null
  const lines = output.split('\n').filter((line) => !/^(?:\s*$|"?UPID:|user config - |starting sync)/.test(line))
  return `the realm "${realm}" is deployed, but its sync failed: ${truncateOutput(lines.slice(-2).join(' | '), 300)}; check the directory, then wait for the scheduled sync or run on ${node}: ${argv.join(' ')}`
}
