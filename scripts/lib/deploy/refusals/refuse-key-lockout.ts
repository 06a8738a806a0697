/** Refuses a change that would remove the deployer's SSH key from the last file that authorizes it. */
import type { SshRoute, LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** Matches the files of any service, such as /root/.ssh/authorized_keys2 or /etc/ssh/authorized_keys/anna. */
const authorizedKeysPattern = /\/authorized_keys(?:2?$|\/)/

/** On Proxmox VE, root's authorized_keys is a symlink to this file. */
const clusterAuthorizedKeys = '/etc/pve/priv/authorized_keys'

/** The future content of each file by path, or null if the file is removed. */
type PlannedContents = ReadonlyMap<string, string | null>

/**
 * Throws a FailureError (exit 4) before the first step. The step would detect the lockout and roll back, but it can be
 * predicted now. Only hosts whose authorized_keys files change are queried.
 */
export async function refuseSshKeyLockout(session: Session, target: LabRendering, rollout: Rollout): Promise<void> {
  const changes = rollout.waves.flat().flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const keyFileChanges = changes.filter(({ path, stays }) => authorizedKeysPattern.test(path) && stays !== true)
  // A guest that does not exist yet cannot be asked. Its step still tests the login.
  const isNew = (host: string) => rollout.makes?.some((guest) => guest.host === host) === true
  const hosts = unique(keyFileChanges.map(({ host }) => host))
    .filter((host) => !isNew(host))
    .toSorted()
  const checks = hosts.map(async (host) => {
    const paths = keyFileChanges.filter((change) => change.host === host).map(({ path }) => path)
    const planned = new Map(paths.map((path) => [path, targetFileText(target, host, path)]))
    return [host, await findFileLosingKey(session, host, target.hosts[host]?.way.user ?? 'root', planned)] as const
  })
  const lost = (await Promise.all(checks)).flatMap(([host, path]) => (path === null ? [] : [{ host, path }]))
  const first = lost[0]
  if (first === undefined) return
  const names = lost.map(({ host }) => host).join(', ')
  throw refused('ssh-lockout', lost.map(({ host, path }) => `${host}:${path}`).join(', '), {
    what: `quorate would lose SSH access to ${names}, because this change removes its key from ${first.path}, the only file that has it`,
    next: 'keep that key in the lab; to replace it, add the new key and deploy, then remove the old key and deploy with "--identity NEW-KEY"',
  })
}

function targetFileText(target: LabRendering, host: string, path: string): string | null {
  const file = target.hosts[host]?.parts.flatMap(({ files }) => files).find((candidate) => candidate.path === path)
  const text = file === undefined ? undefined : target.contents[file.content]
  return text?.filter((piece) => typeof piece === 'string').join('') ?? null
}

/**
 * Returns the file that the key is removed from. Returns null if the key remains authorized, or if it is unknown what
 * authorizes it.
 */
async function findFileLosingKey(
  session: Session,
  host: string,
  user: SshRoute['user'],
  planned: PlannedContents,
): Promise<string | null> {
  const keys = await session.loginKeys(host)
  const [sshdConfig, account] = await runBatchedHostCommands(host, session, [
    ['sshd', '-T', '-C', `user=${user},host=localhost,addr=127.0.0.1`],
    ['getent', 'passwd', user],
  ])
  const home = account?.stdout.split(':')[5] ?? (user === 'root' ? '/root' : `/home/${user}`)
  const files = parseAuthorizedKeysFiles(sshdConfig?.stdout ?? '', user, home)
  const { paths, texts } = await inspectFilesOnHost(host, session, files, [...files, clusterAuthorizedKeys])
  const isLink = (file: string) => paths[file]?.kind === 'other'
  // A symlinked key file is assumed to point to the cluster's authorized_keys. If that file is missing or empty, the
  // link's target is unknown.
  if (files.some(isLink) && (texts[clusterAuthorizedKeys] ?? '') === '') return null
  const containsKey = (text: string | null | undefined) => keys.some((key) => text?.split(/\s+/).includes(key) === true)
  const filesWithKey = files.filter((file) => containsKey(texts[isLink(file) ? clusterAuthorizedKeys : file]))
  const keyRemains = [...planned.values()].some(containsKey) || filesWithKey.some((file) => !planned.has(file))
  return keyRemains ? null : (filesWithKey[0] ?? null)
}

/**
 * The files in which sshd looks for keys, from the output of "sshd -T" (sshd_config(5), AuthorizedKeysFile and TOKENS).
 */
function parseAuthorizedKeysFiles(sshdConfig: string, user: string, home: string): readonly string[] {
  const names = /^authorizedkeysfile (.+)$/m.exec(sshdConfig)?.[1]?.split(' ') ?? []
  const paths = names.map((name) => name.replaceAll('%u', user).replaceAll('%h', home).replaceAll('%%', '%'))
  return paths.filter((path) => path !== 'none').map((path) => (path.startsWith('/') ? path : `${home}/${path}`))
}
