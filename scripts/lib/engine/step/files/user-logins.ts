/**
 * Removes the password and second factors of a removed Proxmox VE user, so that a later user with the same name does not
 * inherit them. The files are part of the step, so the host's rollback restores them.
 */
import { stagedText, type StagedFile } from '../../../hosts/client/stage.ts'
import { pveLoginFiles } from '../../../proxmox/cluster/config/login-files.ts'
import type { Session } from '../../../hosts/session.ts'
import type { RolloutState } from '../rollout-state.ts'
import { sha256Hex } from '../../../hosts/state/shared-entries.ts'
import { inspectFilesOnHost } from '../../../hosts/state/inspect.ts'
import { listRemovedAccountIds } from '../../../bundle/entries/accounts.ts'
import { pveConfigFileNameFromPath } from '../../../proxmox/cluster/config/config-files.ts'

/** The host is contacted only if the step removes a user, or rolls a removal back. */
export async function stageUserLoginFiles(
  session: Session,
  { rollbackSources, sharedWrites = [] }: RolloutState,
  host: string,
  files: readonly StagedFile[],
): Promise<readonly StagedFile[]> {
  const userCfg = files.find(({ path }) => pveConfigFileNameFromPath(path) === 'user.cfg')
  if (userCfg === undefined) return []
  const undoneWrite = sharedWrites.find((write) => write.host === host && write.path === userCfg.path)
  const { before = '', text = '' } =
    rollbackSources === null ? { before: userCfg.before, text: stagedText(userCfg) } : { ...undoneWrite }
  const users = listRemovedAccountIds(before, text).filter((id) => !id.includes('!'))
  if (users.length === 0) return []
  const paths = pveLoginFiles.map(({ path }) => path)
  const fresh = await inspectFilesOnHost(host, session, paths, paths)
  return pveLoginFiles.flatMap(({ path, replaceUsers }): readonly StagedFile[] => {
    const current = fresh.texts[path] ?? ''
    const next = replaceUsers(current, users, undoneWrite?.logins?.[path] ?? '')
    if (next === current) return []
    const source = Buffer.from(next, 'latin1')
    const expectedHash = fresh.paths[path]?.kind === 'file' ? sha256Hex(Buffer.from(current, 'latin1')) : 'absent'
    const file = { path, mode: '0600', owner: userCfg.owner, store: 'pmxcfs', expectedHash, isCoManaged: true } as const
    return [{ ...file, before: current, op: 'put', hash: sha256Hex(source), renderHash: '-', source, serial: null }]
  })
}

/** Returns, by path, the texts that the staged login files had before the step. */
export function listPreviousLoginTexts(files: readonly StagedFile[]): Readonly<Record<string, string>> {
  const logins = files.filter((file) => pveLoginFiles.some(({ path }) => path === file.path))
  return Object.fromEntries(logins.map(({ path, before = '' }) => [path, before]))
}
