/** A change that would take the deployer's key out of the last file that lets it in. */
import type { Way, Rendering } from '../../../bundle/rendering.ts'
import { refusedRun } from '../../../failure.ts'
import type { Rollout } from '../../../rollout/rollout.ts'
import { lookAt } from '../../state/inspect.ts'
import { runOn } from '../../host/probe.ts'
import type { Session } from '../../host/session.ts'

/** Of whatever service: /root/.ssh/authorized_keys2, /etc/ssh/authorized_keys/anna. */
const ofKeys = /\/authorized_keys(?:2?$|\/)/

/** On Proxmox VE root's own file is a link to this one. */
const ofCluster = '/etc/pve/priv/authorized_keys'

/** By path: the text that the file will have; null where it goes. */
type Later = ReadonlyMap<string, string | null>

/**
 * Throws a FailureError (exit 4) before the first step. The step itself would notice that nobody is let in any more, and take itself back; but it is known
 * now. Only hosts whose files of keys change are asked.
 */
export async function refuseWithoutKey(session: Session, target: Rendering, rollout: Rollout): Promise<void> {
  const changes = rollout.waves.flat().flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const ofInterest = changes.filter(({ path, stays }) => ofKeys.test(path) && stays !== true)
  const hosts = [...new Set(ofInterest.map(({ host }) => host))].toSorted()
  const asked = hosts.map(async (host) => {
    const paths = ofInterest.filter((change) => change.host === host).map(({ path }) => path)
    const later = new Map(paths.map((path) => [path, textAt(target, host, path)]))
    return [host, await losesKey(session, host, target.hosts[host]?.way.user ?? 'root', later)] as const
  })
  const lost = (await Promise.all(asked)).flatMap(([host, path]) => (path === null ? [] : [{ host, path }]))
  const first = lost[0]
  if (first === undefined) return
  const names = lost.map(({ host }) => host).join(', ')
  throw refusedRun(
    'ssh-lockout',
    `nobody would let quorate in to ${names} any more: its key is only in ${first.path}, and this change takes it out there`,
    lost.map(({ host, path }) => `${host}:${path}`).join(', '),
    'leave that key in the lab; to replace it, add the new one, deploy, deploy once more with "--identity NEW-KEY", and then remove the old one',
  )
}

function textAt(target: Rendering, host: string, path: string): string | null {
  const file = target.hosts[host]?.parts.flatMap(({ files }) => files).find((each) => each.path === path)
  const text = file === undefined ? undefined : target.contents[file.content]
  return text?.filter((piece) => typeof piece === 'string').join('') ?? null
}

/** The file that the key is taken out of; null where it is let in afterwards, or where nobody can tell by what it is let in. */
async function losesKey(session: Session, host: string, user: Way['user'], later: Later): Promise<string | null> {
  const keys = await session.ownKeys(host)
  const [told, account] = await runOn(host, session, [
    ['sshd', '-T', '-C', `user=${user},host=localhost,addr=127.0.0.1`],
    ['getent', 'passwd', user],
  ])
  const home = account?.stdout.split(':')[5] ?? (user === 'root' ? '/root' : `/home/${user}`)
  const files = filesIn(told?.stdout ?? '', user, home)
  const { paths, texts } = await lookAt(host, session, files, [...files, ofCluster])
  const isLink = (file: string) => paths[file]?.kind === 'other'
  // Where another link leads to is not known.
  if (files.some(isLink) && (texts[ofCluster] ?? '') === '') return null
  const holds = (text: string | null | undefined) => keys.some((key) => text?.split(/\s+/).includes(key) === true)
  const holding = files.filter((file) => holds(texts[isLink(file) ? ofCluster : file]))
  const isLeft = [...later.values()].some(holds) || holding.some((file) => !later.has(file))
  return isLeft ? null : (holding[0] ?? null)
}

/** Where sshd looks for keys, by what "sshd -T" prints (sshd_config(5), AuthorizedKeysFile and TOKENS). */
function filesIn(told: string, user: string, home: string): readonly string[] {
  const names = /^authorizedkeysfile (.+)$/m.exec(told)?.[1]?.split(' ') ?? []
  const paths = names.map((name) => name.replaceAll('%u', user).replaceAll('%h', home).replaceAll('%%', '%'))
  return paths.filter((path) => path !== 'none').map((path) => (path.startsWith('/') ? path : `${home}/${path}`))
}
