/** "pvecm create" and "pvecm add" in a unit of their own on the host, which outlives this connection and this run. */
import type { Clock } from '../clock.ts'
import { text, type Fields } from '../host/host-side.ts'
import { hostScript } from '../host-script/host-script.ts'
import type { Session } from '../host/session.ts'
import { moveOf, type Move } from '../state/pve-facts.ts'

/** How a move ended, and the last that it said. */
export interface Moved {
  readonly move: Move
  readonly said: string
}

const pauseMs = 2000
/** Longer than a slow machine takes for its keys and certificates; pvecm itself waits for the quorum without end. */
const patienceMs = 300_000

/** Begins it; `words`: the program and what it is told. */
export async function beginMove(session: Session, host: string, words: Fields): Promise<void> {
  const script = Buffer.from(hostScript).toString('base64')
  await session.write(
    host,
    'cluster-move',
    [],
    [
      ['script', script],
      ['run', ...words],
    ],
    60_000,
  )
}

/** Waits until nothing of it runs any more; gives up after five minutes, with `running`. `meanwhile`: called between two looks. */
export async function ended(
  session: Session,
  clock: Clock,
  host: string,
  meanwhile: () => Promise<void>,
): Promise<Moved> {
  const until = clock.now() + patienceMs
  for (;;) {
    const { records } = await session.write(host, 'cluster-moved', [], [], 30_000)
    const [, move, said] = records.find(([kind]) => kind === 'move') ?? []
    const moved = { move: moveOf(host, move), said: text(said).trim() }
    if (moved.move !== 'running' || clock.now() > until) return moved
    await meanwhile()
    await clock.sleep(pauseMs)
  }
}

/** Nothing is left to be done about it, and corosync.conf is as quorate had it made. */
export async function settleMove(session: Session, host: string): Promise<void> {
  await session.write(host, 'cluster-settled', [], [], 120_000)
}
