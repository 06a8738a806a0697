/** One piece of work of apt on a host, in a unit of its own there: begun, followed, and over. */
import { FailureError, type Failure } from '../../failure.ts'
import type { Clock } from '../clock.ts'
import type { Report } from '../event.ts'
import { HostRefusal } from '../host/host-refusal.ts'
import type { Session } from '../host/session.ts'
import { queryAptJob, startAptJob, type AptJob, type AptJobResult } from '../host/client/packages.ts'
import { MalformedReplyError } from '../host/garbled.ts'

/** What installing packages works with. */
export interface Installer {
  readonly session: Session
  readonly clock: Clock
  readonly report: Report
  /** Called again and again while a host is at work: it may take minutes. */
  keepLease(): Promise<void>
}

export interface Ended extends AptJobResult {
  readonly log: readonly string[]
}

const pauseMs = 1000
/** A host that does not answer for this long is given up; what it installs it goes on with. */
const silentMs = 90_000

/** Runs the job and waits for its end. Throws a FailureError if the host stops answering. */
export async function carryOutWork(tools: Installer, host: string, job: AptJob): Promise<Ended> {
  const begin = () => startAptJob(tools.session, host, job)
  await begin().catch(async (error: unknown) => {
    if (!(error instanceof HostRefusal) || error.reason !== 'busy') throw error
    // What a killed run was at comes to its end first.
    await followWork(tools, host)
    await begin()
  })
  return followWork(tools, host)
}

/** Waits for the end of what is under way there, also where another run has begun it. */
export async function followWork({ session, clock, report, keepLease }: Installer, host: string): Promise<Ended> {
  const log: string[] = []
  let heard = clock.now()
  for (;;) {
    await keepLease()
    const status = await queryAptJob(session, host, { skipLines: log.length }).catch((error: unknown) => {
      if (error instanceof HostRefusal || error instanceof MalformedReplyError || !(error instanceof FailureError))
        throw error
      if (clock.now() > heard + silentMs) throw silent(host, error)
      return null
    })
    if (status !== null) {
      heard = clock.now()
      const said = wholeLines(status.log, status.result !== null)
      log.push(...said)
      for (const detail of said.filter(isNews)) report({ kind: 'installing', host, detail })
      const ended = status.result === null ? null : { ...status.result, log }
      // A long log comes in pieces.
      if (ended !== null && said.length === 0) return ended
      if (ended !== null) continue
    }
    await clock.sleep(pauseMs)
  }
}

/** The last line may still be written on. */
function wholeLines(said: string, isOver: boolean): readonly string[] {
  const lines = said.split('\n')
  const last = lines.pop() ?? ''
  return isOver && last !== '' && lines.length === 0 ? [last] : lines
}

/** Not what apt says of itself on every call. */
function isNews(line: string): boolean {
  return line.trim() !== '' && !/^(?:Reading |Building |\(Reading |Selecting |Hit:|Inst |Conf |source-file )/.test(line)
}

function silent(host: string, cause: FailureError): FailureError {
  const failure: Failure = {
    code: 'host-unreachable',
    what: `${host} does not answer any more while it is at work on packages: ${cause.failure.what}`,
    where: host,
    now: 'it goes on with that by itself; no file was changed on any host',
    next: `see that ${host} can be reached, and deploy again: what was begun there is finished first`,
  }
  return new FailureError(failure, 4, { cause })
}
