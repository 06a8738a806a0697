/** The host keys that a place shows, as ssh-keyscan(1) asks for them. */
import { ssh2 } from './library.ts'
import type { Route } from './addresses.ts'
import { type Entry, entriesOf } from '../../bundle/entry.ts'
import type { ConnectOptions } from './remote.ts'
import { opening, along, type Dial, type Opening, entered, dialled } from './connector.ts'
import { away, connectionFailureReason, plain, notReached, turnedAway } from './unreached.ts'
import { placeOf } from './known-hosts.ts'
import { FailureError } from '../../failure.ts'
import { listenForRefusal } from './greeting.ts'

/** What one place that leads to a host showed. */
export interface Shown {
  readonly entry: Entry
  /** Public keys, one of each kind at most. */
  readonly keys: readonly Buffer[]
  /** Why nobody answered there; null where somebody did. */
  readonly why: string | null
}

/**
 * Asks every place that leads to a host for its keys, as ssh-keyscan(1) does, and logs in nowhere but on the node that is gone through. Throws a
 * FailureError where no place answers. Since OpenSSH 9.8 a server shuts a client out for a while that often goes without logging in
 * (sshd_config(5), PerSourcePenalties), so no place is asked more than is needed.
 */
export function keyReader(given: ConnectOptions): (host: string, way: Route) => Promise<readonly Shown[]> {
  const options = opening(given)
  return (host, way) =>
    along(host, way, options, async (dial, hangUp) => {
      const answers = await Promise.all(entriesOf(way).map((entry) => shownAt(host, entry, dial, options)))
      const shown = answers.map(({ entry, keys, why }) => ({ entry, keys, why }))
      if (shown.some(({ why }) => why === null)) {
        hangUp()
        return shown
      }
      throw away(
        host,
        way,
        shown.map(({ entry, why }) => `${placeOf(entry.address, entry.port)}: ${why}`).join('; '),
        answers.flatMap(({ error }) => error ?? []),
      )
    })
}

/** The kinds of ssh-keyscan(1): a server has one key of each. */
const kinds = [
  ['ssh-ed25519'],
  ['ecdsa-sha2-nistp256', 'ecdsa-sha2-nistp384', 'ecdsa-sha2-nistp521'],
  ['rsa-sha2-512', 'rsa-sha2-256'],
]

async function shownAt(
  host: string,
  entry: Entry,
  dial: Dial,
  options: Opening,
): Promise<Shown & { readonly error?: FailureError }> {
  try {
    const ask = (algorithms: readonly string[]) => keyOf(host, entry, dial, algorithms, options)
    const keys = await Promise.all(kinds.map((algorithms) => entered(entry, options, () => ask(algorithms))))
    return { entry, keys: keys.filter((key) => key !== null), why: null }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { entry, keys: [], why: connectionFailureReason(error, host, entry.address), error }
  }
}

/** Begins a connection that is given up as soon as the key was shown. Null where the server has none that goes with these algorithms. */
async function keyOf(
  host: string,
  entry: Entry,
  dial: Dial,
  algorithms: readonly string[],
  { connectMs: ms = 15_000 }: ConnectOptions,
): Promise<Buffer | null> {
  const sock = await dialled(host, entry, dial, ms)
  const ssh = new (ssh2().Client)()
  let shown: Buffer | null = null
  const end = new Promise<string>((resolve) => {
    ssh.on('error', (error: Error) => resolve(plain(error)))
    ssh.on('close', () => resolve('the connection was closed'))
  })
  ssh.connect({
    sock,
    username: entry.user,
    readyTimeout: ms,
    algorithms: { serverHostKey: algorithms as never },
    hostVerifier: (key: Buffer) => {
      shown = key
      return false
    },
  })
  const refused = listenForRefusal(sock)
  const why = await end
  ssh.destroy()
  sock.destroy()
  if (shown !== null || why.includes('no matching host key format')) return shown
  const reason = refused()
  throw reason === null ? notReached(host, entry.address, why) : turnedAway(host, entry.address, reason)
}
