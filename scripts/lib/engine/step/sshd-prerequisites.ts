/**
 * Checks the new SSH ports and users in the lab that an administrator must set up by hand, because no step changes the
 * host's sshd.
 */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { listSshRouteEndpoints, type SshEndpoint } from '../../bundle/ssh-endpoint.ts'
import type { HostConfigBundle, SshRoute } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import type { Rollout, StepChangesOnHost } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/**
 * Matches the files that configure or start sshd, such as /etc/ssh/sshd_config.d/lab.conf or
 * /etc/systemd/system/ssh.socket.d/port.conf.
 */
const sshdPathPattern = /\/ssh[./]/

interface SshdProblem {
  readonly host: string
  readonly what: string
  /** Instructions for fixing the problem on the host. */
  readonly fix: string
}

/**
 * Throws a FailureError (exit 4) before the first step, with instructions per host. Ports are checked on the host
 * itself, because a step may open a port that a firewall blocks now. `before` holds the previous SSH routes, including
 * those of hosts that were never deployed to.
 */
export async function refuseLoginsThatSshdWouldReject(
  session: Session,
  { waves }: Rollout,
  before: PerHost<SshRoute>,
  after: PerHost<HostConfigBundle>,
): Promise<void> {
  const writes = waves.flat().flatMap((step) => step.writes)
  const changed = new Set(writes.filter(changesSshd).map(({ host }) => host))
  const candidates = Object.values(after).filter(
    ({ host }) => before[host] !== undefined && before[host].noLogin !== true && !changed.has(host),
  )
  const found = await mapConcurrently(candidates, async ({ host, way, os }) => {
    const [old, next] = [listSshRouteEndpoints(before[host] ?? way), listSshRouteEndpoints(way)]
    return [
      ...(await checkNewPorts(session, host, old, next, os === 'ubuntu')),
      ...(await checkNewUser(session, host, old, next)),
    ]
  })
  const all = found.flat()
  if (all.length === 0) return
  const groupHostsByText = (key: 'what' | 'fix') =>
    unique(all.map((item) => item[key])).map((text) => {
      const hosts = all.filter((item) => item[key] === text).map(({ host }) => host)
      return `on ${hosts.join(', ')}: ${text}`
    })
  throw refused('ssh-lockout', unique(all.map(({ host }) => host)).join(', '), {
    what: `the lab changes how quorate logs in, but no step of this rollout reconfigures sshd; ${groupHostsByText('what').join('; ')}`,
    next: `${groupHostsByText('fix').join('; ')}; then deploy again`,
  })
}

function changesSshd({ changes }: StepChangesOnHost): boolean {
  return changes.some(({ path, stays }) => stays !== true && sshdPathPattern.test(path))
}

/** sshd listens on every port named in any of its files, and on 22 only if none is named (sshd_config(5), Port). */
async function checkNewPorts(
  session: Session,
  host: string,
  old: readonly SshEndpoint[],
  next: readonly SshEndpoint[],
  isUbuntu: boolean,
): Promise<readonly SshdProblem[]> {
  const oldPorts = uniquePorts(old)
  const newPorts = uniquePorts(next).filter((port) => !oldPorts.includes(port))
  const results = await runBatchedHostCommands(
    host,
    session,
    newPorts.map((port) => ['ss', '-Hltn', `sport = :${port}`]),
  )
  const closed = newPorts.filter((_, index) => results[index]?.exit === 0 && results[index].stdout.trim() === '')
  if (closed.length === 0) return []
  const lines = [...oldPorts, ...newPorts].map((port) => String.raw`Port ${port}\n`).join('')
  // Ubuntu generates ssh.socket, which owns the ports, from sshd's configuration.
  const restart = isUbuntu
    ? 'systemctl daemon-reload && systemctl try-restart ssh.socket ssh.service'
    : 'systemctl restart ssh.service'
  const fix = `printf '${lines}' >/etc/ssh/sshd_config.d/ports.conf && ${restart}`
  return [{ host, what: `nothing listens on port ${closed.join(', ')}`, fix }]
}

/** Tries the new user at an endpoint where the previous user can log in. */
async function checkNewUser(
  session: Session,
  host: string,
  old: readonly SshEndpoint[],
  next: readonly SshEndpoint[],
): Promise<readonly SshdProblem[]> {
  const [user] = next.map((item) => item.user)
  const [before] = old.map((item) => item.user)
  if (user === undefined || before === undefined || user === before) return []
  for (const endpoint of old) {
    if ((await session.testLogin(host, endpoint)) !== null) continue
    const loginFailure = await session.testLogin(host, { ...endpoint, user })
    if (loginFailure === null) return []
    const sudoHint =
      user === 'root' ? '' : `, and add "${user} ALL=(root) NOPASSWD: /bin/sh -s" to /etc/sudoers.d/quorate`
    return [
      {
        host,
        what: `${user} cannot log in with the key that works for ${before}`,
        fix: `copy the key from ~${before}/.ssh/authorized_keys to ~${user}/.ssh/authorized_keys${sudoHint}`,
      },
    ]
  }
  return []
}

function uniquePorts(endpoints: readonly SshEndpoint[]): readonly number[] {
  return unique(endpoints.map(({ port }) => port))
}
