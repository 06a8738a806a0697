/** Commands on hosts that are no part of a step, and may take hours. */
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Clock } from '../clock.ts'
import { clipped } from './clip.ts'
import type { Fields } from './host-side.ts'
import type { Answered } from './probe-fault.ts'
import { HostRefusal } from './host-refusal.ts'
import type { Session } from './session.ts'
import { queryTask, runQueryCommand, startTask } from './client/commands.ts'
import { MalformedReplyError } from './garbled.ts'

/** Both throw a FailureError where the host does not say how the command ended. */
export interface Commands {
  /** One that changes nothing. */
  ask(host: string, words: Fields): Promise<Answered>
  /** One that does. It needs the lock, and goes on where the connection breaks or this run is killed. All that it prints is in `stdout`. */
  run(host: string, words: Fields): Promise<Answered>
}

const longestMs = 12 * 3_600_000
/** An update may restart the VPN by which its host is reached. */
const silentMs = 300_000

/** `waits`: is called again and again while a command is at work. */
export function commandsOver(session: Session, clock: Clock, waits: () => Promise<void>): Commands {
  let count = 0
  return {
    ask: (host, words) => runQueryCommand(session, host, words),
    async run(host, words) {
      const name = `${session.fence}-${(count += 1)}`
      await startTask(session, host, { name, command: words }).catch((error: unknown) => {
        // Where only the answer was lost it may have begun.
        if (error instanceof HostRefusal || !(error instanceof FailureError)) throw error
      })
      const end = await followTask(session, clock, waits, host, name)
      if (end === undefined) throw unfinished('command-unfinished', host, 'a command has not come to its end')
      return end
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
): Promise<Answered | undefined> {
  const began = clock.now()
  let heard = began
  for (let pause = 100; clock.now() < began + longestMs; pause = Math.min(2 * pause, 3000)) {
    try {
      const status = await queryTask(session, host, name)
      if (status.kind !== 'running') return status.kind === 'ended' ? status.result : undefined
      heard = clock.now()
    } catch (error) {
      if (error instanceof HostRefusal || error instanceof MalformedReplyError) throw error
      if (!(error instanceof FailureError) || clock.now() > heard + silentMs) throw error
    }
    await waits()
    await clock.sleep(pause)
  }
  throw unfinished('command-timeout', host, 'a command has been at work for 12 hours')
}

/** What a command printed. Throws a FailureError where it failed. `what`: "the backup of wiki". */
export function printed(host: string, what: string, { exit, stdout, stderr }: Answered): string {
  if (exit === 0) return stdout
  const last = (stderr.trim() || stdout.trim()).split('\n').slice(-4).join(' | ')
  const failure = { what: `${what} failed (exit ${exit}): ${clipped(last, 500)}`, where: host }
  throw new FailureError(
    { code: 'command-failed', ...failure, now: 'the run stopped there', next: 'fix what it says, and run again' },
    4,
  )
}

function unfinished(code: FailureCode, host: string, what: string): FailureError {
  const next = 'see /var/lib/quorate/task/log there, and run again'
  return new FailureError({ code, what, where: host, now: 'how far it got is not known', next }, 4)
}
