/** The SSH host keys of a guest that a deployment made: its node tells them, so nobody has to compare any. */
import type { Way } from '../../bundle/rendering.ts'
import { FailureError, nothingChanged } from '../../failure.ts'
import { parseKnownHosts, type KnownHosts } from './known-hosts.ts'
import type { Remote } from './remote.ts'
import { rootShell } from './root-shell.ts'
import script from './guest-host-keys.sh'

/** The guest is to be made, and does not exist yet. */
export class NotMadeError extends FailureError {}

type Guest = NonNullable<Way['guest']>

export type Told =
  | { readonly kind: 'keys'; readonly knownHosts: KnownHosts }
  /** Another node has it. */
  | { readonly kind: 'elsewhere'; readonly node: string }

/** pct and qm get 60 s, because they need more than 20 s on a busy node. */
const askMs = 75_000

/** Asks a node. Throws a FailureError where no node has the guest, or where the one that has cannot tell. */
export async function toldKeys(host: string, { tool, vmid }: Guest, node: string, remote: Remote): Promise<Told> {
  const { stdout } = await remote.exec(
    rootShell(remote.entry),
    `${script.text}\nprint_host_keys ${tool} ${vmid}\n`,
    askMs,
  )
  const lines = stdout.split('\n').map((line) => line.split(' '))
  const [[kind = '', ...words] = []] = lines
  if (kind === 'elsewhere') return { kind, node: words[0] ?? '' }
  if (kind === 'absent') {
    throw new NotMadeError(
      {
        code: 'guest-not-created',
        what: `${host} does not exist yet`,
        where: host,
        now: nothingChanged,
        next: 'quorate deploy --apply makes it',
      },
      4,
      { host },
    )
  }
  const keys = lines.flatMap(([word, type, key]) => (word === 'key' ? [`* ${type} ${key}`] : []))
  if (keys.length > 0) return { kind: 'keys', knownHosts: parseKnownHosts(keys.join('\n')) }
  throw new FailureError(
    {
      code: 'host-key-unavailable',
      what: `${node} cannot tell the SSH host key of ${host}: ${words.join(' ').trim() || 'it said nothing'}`,
      where: host,
      now: 'nothing was sent to it',
      next: `see whether ${host} is running: on ${node}, ${tool} status ${vmid}`,
    },
    4,
    { host },
  )
}
