/** Ports and users that the definition names, and that only a person can bring to a host: no step changes its sshd. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { type Entry, entriesOf } from '../../bundle/entry.ts'
import type { Bundle, Way } from '../../bundle/rendering.ts'
import { refusedRun } from '../../failure.ts'
import type { Rollout, Write } from '../../rollout/rollout.ts'
import { allOf } from '../all-of.ts'
import { runOn } from '../host/probe.ts'
import type { Session } from '../host/session.ts'

/** What sshd reads, and what starts it: /etc/ssh/sshd_config.d/lab.conf, /etc/systemd/system/ssh.socket.d/port.conf. */
const ofSshd = /\/ssh[./]/

interface Unopened {
  readonly host: string
  readonly what: string
  /** What to do there. */
  readonly way: string
}

/**
 * Throws a FailureError (exit 4) before the first step, with what to do on which hosts. The hosts themselves are asked: what a firewall keeps out today a
 * step may let in. `before`: how they were reached until now, also those that nothing was deployed to yet.
 */
export async function refuseUnopened(
  session: Session,
  { waves }: Rollout,
  before: PerHost<Way>,
  after: PerHost<Bundle>,
): Promise<void> {
  const writes = waves.flat().flatMap((step) => step.writes)
  const changed = new Set(writes.filter(changesSshd).map(({ host }) => host))
  const asked = Object.values(after).filter(({ host }) => before[host] !== undefined && !changed.has(host))
  const found = await allOf(asked, async ({ host, way }) => {
    const [old, young] = [entriesOf(before[host] ?? way), entriesOf(way)]
    return [...(await ports(session, host, old, young)), ...(await users(session, host, old, young))]
  })
  const all = found.flat()
  if (all.length === 0) return
  const hostsBy = (key: 'what' | 'way') =>
    [...new Set(all.map((each) => each[key]))].map((text) => {
      const hosts = all.filter((each) => each[key] === text).map(({ host }) => host)
      return `on ${hosts.join(', ')}: ${text}`
    })
  throw refusedRun(
    'ssh-lockout',
    `no step of this rollout changes how sshd lets quorate in; ${hostsBy('what').join('; ')}`,
    [...new Set(all.map(({ host }) => host))].join(', '),
    `${hostsBy('way').join('; ')}; then deploy again`,
  )
}

function changesSshd({ changes }: Write): boolean {
  return changes.some(({ path, stays }) => stays !== true && ofSshd.test(path))
}

/** sshd listens on every port that any of its files names, and on 22 only where none does (sshd_config(5), Port). */
async function ports(
  session: Session,
  host: string,
  old: readonly Entry[],
  young: readonly Entry[],
): Promise<readonly Unopened[]> {
  const known = portsOf(old)
  const fresh = portsOf(young).filter((port) => !known.includes(port))
  const answers = await runOn(
    host,
    session,
    fresh.map((port) => ['ss', '-Hltn', `sport = :${port}`]),
  )
  const shut = fresh.filter((_, index) => answers[index]?.exit === 0 && answers[index].stdout.trim() === '')
  if (shut.length === 0) return []
  const lines = [...known, ...fresh].map((port) => String.raw`Port ${port}\n`).join('')
  const way = `printf '${lines}' >/etc/ssh/sshd_config.d/ports.conf && systemctl restart ssh.service`
  return [{ host, what: `nothing listens on port ${shut.join(', ')}`, way }]
}

/** Tried where the one before is let in. */
async function users(
  session: Session,
  host: string,
  old: readonly Entry[],
  young: readonly Entry[],
): Promise<readonly Unopened[]> {
  const [user] = young.map((each) => each.user)
  const [before] = old.map((each) => each.user)
  if (user === undefined || before === undefined || user === before) return []
  for (const entry of old) {
    if ((await session.comeIn(host, entry)) !== null) continue
    const refused = await session.comeIn(host, { ...entry, user })
    if (refused === null) return []
    const rights = user === 'root' ? '' : `, and "${user} ALL=(root) NOPASSWD: /bin/sh -s" in /etc/sudoers.d/quorate`
    return [
      {
        host,
        what: `${user} is not let in with the key that lets ${before} in`,
        way: `give ${user} the key that ${before} has in ~/.ssh/authorized_keys${rights}`,
      },
    ]
  }
  return []
}

function portsOf(entries: readonly Entry[]): readonly number[] {
  return [...new Set(entries.map(({ port }) => port))]
}
