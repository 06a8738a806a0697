/** Commands on hosts that are no part of a step, and may take hours. */
import { FailureError } from '../../failure.ts'
import type { Clock } from '../clock.ts'
import { clipped } from './clip.ts'
import { garbled } from './garbled.ts'
import { text, type Fields } from './host-side.ts'
import type { Answered } from './probe-fault.ts'
import { HostRefusal, refusal, type Session } from './session.ts'
import { fieldsOf } from './words.ts'

/** Both throw a FailureError where the host does not say how the command ended. */
export interface Commands {
  /** One that changes nothing. */
  ask(host: string, words: Fields): Promise<Answered>
  /** One that does. It needs the lock, and goes on where the connection breaks or this run is killed. All that it prints is in `stdout`. */
  run(host: string, words: Fields): Promise<Answered>
}

const askSeconds = 300
const longestMs = 12 * 3_600_000
/** An update may restart the VPN by which its host is reached. */
const silentMs = 300_000

/** `waits`: is called again and again while a command is at work. */
export function commandsOver(session: Session, clock: Clock, waits: () => Promise<void>): Commands {
  let count = 0
  return {
    async ask(host, words) {
      const input = [['run', ...fieldsOf(words)]]
      const { records, refused } = await session.ask(host, 'ask', [String(askSeconds)], input, (askSeconds + 15) * 1000)
      if (refused !== null) throw refusal(host, 'answer', refused)
      return endOf(host, records[0] ?? [])
    },
    async run(host, words) {
      const name = `${session.fence}-${(count += 1)}`
      await session.write(host, 'task', [name], [['run', ...fieldsOf(words)]], 30_000).catch((error: unknown) => {
        // Where only the answer was lost it may have begun.
        if (error instanceof HostRefusal || !(error instanceof FailureError)) throw error
      })
      const end = await followTask(session, clock, waits, host, name)
      if (end === undefined) throw unfinished(host, 'a command has not come to its end')
      return endOf(host, end)
    },
  }
}

/** Waits until no command is at work on the host. How the one of this name ended, if it did. */
export async function followTask(
  session: Session,
  clock: Clock,
  waits: () => Promise<void>,
  host: string,
  name: string,
): Promise<Fields | undefined> {
  const began = clock.now()
  let heard = began
  for (let pause = 100; clock.now() < began + longestMs; pause = Math.min(2 * pause, 3000)) {
    try {
      const { records } = await session.ask(host, 'tasked', [name], [], 30_000)
      if (records[0]?.[0] !== 'running') return records[0]
      heard = clock.now()
    } catch (error) {
      if (!(error instanceof FailureError) || clock.now() > heard + silentMs) throw error
    }
    await waits()
    await clock.sleep(pause)
  }
  throw unfinished(host, 'a command has been at work for 12 hours')
}

/** What a command printed. Throws a FailureError where it failed. `what`: "the backup of wiki". */
export function printed(host: string, what: string, { exit, stdout, stderr }: Answered): string {
  if (exit === 0) return stdout
  const last = (stderr.trim() || stdout.trim()).split('\n').slice(-4).join(' | ')
  const failure = { what: `${what} failed (exit ${exit}): ${clipped(last, 500)}`, where: host }
  throw new FailureError({ ...failure, now: 'the run stopped there', next: 'fix what it says, and run again' }, 4)
}

function endOf(host: string, [kind, exit = '', out, err]: Fields): Answered {
  if (kind !== 'ended' || !/^\d{1,3}$/.test(exit)) throw garbled(host, 'it does not say how a command ended')
  return { exit: Number(exit), stdout: text(out), stderr: text(err) }
}

function unfinished(host: string, what: string): FailureError {
  const next = 'see /var/lib/quorate/task/log there, and run again'
  return new FailureError({ what, where: host, now: 'how far it got is not known', next }, 4)
}
