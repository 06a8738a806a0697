/** Reads the SSH host keys of a quorate-created guest from its node, so that the user does not need to pin them. */
import pLimit, { type LimitFunction } from 'p-limit'
import type { SshRoute } from '../bundle/rendering.ts'
import { refused, failed, FailureError } from '../failure.ts'
import { nothingSentMessage } from './connect-errors.ts'
import { rootShellCommand } from './remote.ts'
import agentScript from './guest-agent.sh'
import script from './guest-host-keys.sh'
import { parseKnownHosts, type KnownHosts } from './known-hosts.ts'
import type { JumpNode } from './guest-access.ts'

/** The guest does not exist yet. A deployment will create it. */
export class GuestNotCreatedError extends FailureError {}

type GuestRef = NonNullable<SshRoute['guest']>

export type GuestHostKeysReply =
  | { readonly kind: 'keys'; readonly knownHosts: KnownHosts }
  /** The guest is on another node. */
  | { readonly kind: 'elsewhere'; readonly node: string }

/** pct and qm get 60 s, because they need more than 20 s on a busy node. */
const queryTimeoutMs = 75_000

/** A guest agent may take a minute to answer, so such queries leave half of a shared connection to the other guests. */
const agentQueries = new WeakMap<JumpNode['connection'], LimitFunction>()

/** Throws a FailureError if no node has the guest, or if its node cannot read the keys. */
export async function queryGuestHostKeys(host: string, guest: GuestRef, jump: JumpNode): Promise<GuestHostKeysReply> {
  const { tool, vmid } = guest
  const { name: node, connection } = jump
  const request = `${agentScript.text}\n${script.text}\nprint_host_keys ${tool} ${vmid}\n`
  const query = () => connection.exec(rootShellCommand(connection.endpoint), request, queryTimeoutMs, [])
  const { stdout } = await (tool === 'qm'
    ? agentQueries.getOrInsertComputed(connection, () => pLimit(4))(query)
    : query())
  const lines = stdout.split('\n').map((line) => line.split(' '))
  const [[kind = '', ...details] = []] = lines
  if (kind === 'elsewhere') return { kind, node: details[0] ?? '' }
  if (kind === 'absent') {
    const what = `${host} does not exist yet`
    const next = 'run "quorate deploy --apply" to create it'
    throw refused('guest-not-created', host, { what, next, host, errorClass: GuestNotCreatedError })
  }
  const keys = lines.flatMap(([word, type, key]) => (word === 'key' ? [`* ${type} ${key}`] : []))
  if (keys.length > 0) return { kind: 'keys', knownHosts: parseKnownHosts(keys.join('\n')) }
  throw unavailableHostKeyError(host, guest, node, details.join(' ').trim() || 'no reason given')
}

export function unavailableHostKeyError(
  host: string,
  { tool, vmid }: GuestRef,
  node: string,
  why: string,
): FailureError {
  return failed('host-key-unavailable', host, {
    what: `${node} cannot read the SSH host key of ${host}: ${why}`,
    now: nothingSentMessage,
    next: `check that ${host} is running; on ${node}: ${tool} status ${vmid}`,
    host,
  })
}
