/** Reads the SSH host keys of a quorate-created guest from its node, so that the user does not need to pin them. */
import type { SshRoute } from '../bundle/rendering.ts'
import { failed, FailureError, refused } from '../failure.ts'
import { parseKnownHosts, type KnownHosts } from './known-hosts.ts'
import type { RemoteHostConnection } from './remote.ts'
import { rootShellCommand } from './root-shell.ts'
import script from './guest-host-keys.sh'

/** The guest does not exist yet. A deployment will create it. */
export class GuestNotCreatedError extends FailureError {}

type GuestRef = NonNullable<SshRoute['guest']>

export type GuestHostKeysReply =
  | { readonly kind: 'keys'; readonly knownHosts: KnownHosts }
  /** The guest is on another node. */
  | { readonly kind: 'elsewhere'; readonly node: string }

/** pct and qm get 60 s, because they need more than 20 s on a busy node. */
const queryTimeoutMs = 75_000

/** Throws a FailureError if no node has the guest, or if its node cannot read the keys. */
export async function queryGuestHostKeys(
  host: string,
  { tool, vmid }: GuestRef,
  node: string,
  remote: RemoteHostConnection,
): Promise<GuestHostKeysReply> {
  const { stdout } = await remote.exec(
    rootShellCommand(remote.endpoint),
    `${script.text}\nprint_host_keys ${tool} ${vmid}\n`,
    queryTimeoutMs,
  )
  const lines = stdout.split('\n').map((line) => line.split(' '))
  const [[kind = '', ...details] = []] = lines
  if (kind === 'elsewhere') return { kind, node: details[0] ?? '' }
  if (kind === 'absent') {
    throw refused('guest-not-created', host, {
      what: `${host} does not exist yet`,
      next: 'run "quorate deploy --apply" to create it',
      host,
      errorClass: GuestNotCreatedError,
    })
  }
  const keys = lines.flatMap(([word, type, key]) => (word === 'key' ? [`* ${type} ${key}`] : []))
  if (keys.length > 0) return { kind: 'keys', knownHosts: parseKnownHosts(keys.join('\n')) }
  throw failed('host-key-unavailable', host, {
    what: `${node} cannot read the SSH host key of ${host}: ${details.join(' ').trim() || 'no reason given'}`,
    now: 'nothing was sent to this host',
    next: `check that ${host} is running; on ${node}: ${tool} status ${vmid}`,
    host,
  })
}
