/** One piece of work of apt on a host, in a unit of its own there: begun, followed, and over. */
import { FailureError } from '../../failure.ts'
import type { Clock } from '../clock.ts'
import type { Report } from '../event.ts'
import { hostScript } from '../host-script/host-script.ts'
import { garbled } from '../host/garbled.ts'
import { text, type Fields } from '../host/host-side.ts'
import { HostRefusal, type Session } from '../host/session.ts'

/** What installing packages works with. */
export interface Installer {
  readonly session: Session
  readonly clock: Clock
  readonly report: Report
  /** Called again and again while a host is at work: it may take minutes. */
  keepLease(): Promise<void>
}

/** plan: lists are read anew where they are old, and apt says what it would do. install: it does that, or nothing where it would be something else by now. */
export type Work = 'plan' | 'install'

export interface Ended {
  /** What was done; null where the host was switched off meanwhile. */
  readonly work: Work | null
  /** Of apt-get; 7: it would do something else by now. */
  readonly exit: number
  /** All that it printed. */
  readonly log: readonly string[]
  /** What "apt-get -s" printed; empty where it came to none. */
  readonly plan: string
  /** Packages of the plan that would come in another version, and by which something runs on the host. */
  readonly running: readonly string[]
  readonly room: { readonly neededKib: number; readonly freeKib: number } | null
  readonly heldBack: readonly string[]
}

const pauseMs = 1000
/** A host that does not answer for this long is given up; what it installs it goes on with. */
const silentMs = 90_000

/** `input`: the packages, and for an installation the units and paths that are the lab's. Throws a FailureError where the host does not answer any more. */
export async function carryOutWork(
  tools: Installer,
  host: string,
  work: Work,
  input: readonly Fields[],
): Promise<Ended> {
  const script = Buffer.from(hostScript).toString('base64')
  const begin = () => tools.session.write(host, 'packages', [work], [...input, ['script', script]], 60_000)
  await begin().catch(async (error: unknown) => {
    if (!(error instanceof HostRefusal) || error.code !== 'busy') throw error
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
    const records = await ask(session, host, log.length).catch((error: unknown) => {
      if (error instanceof HostRefusal || !(error instanceof FailureError)) throw error
      if (clock.now() > heard + silentMs) throw silent(host, error)
      return null
    })
    if (records !== null) {
      heard = clock.now()
      const said = wholeLines(text(one(records, 'log')?.[1]), one(records, 'installing')?.[1] !== 'running')
      log.push(...said)
      for (const detail of said.filter(isNews)) report({ kind: 'installing', host, detail })
      const ended = endIn(host, records, log)
      // A long log comes in pieces.
      if (ended !== null && said.length === 0) return ended
      if (ended !== null) continue
    }
    await clock.sleep(pauseMs)
  }
}

async function ask(session: Session, host: string, known: number): Promise<readonly Fields[]> {
  return (await session.ask(host, 'installing', [String(known)], [], 30_000)).records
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

function endIn(host: string, records: readonly Fields[], log: readonly string[]): Ended | null {
  const [, state = '', exit = ''] = one(records, 'installing') ?? []
  if (state === 'running') return null
  const work = state === 'plan' || state === 'install' ? state : null
  if (work === null && state !== 'lost')
    throw garbled(host, `its work on packages is said to be ${JSON.stringify(state)}`)
  const [, needed, free] = one(records, 'room') ?? []
  return {
    work,
    exit: work === null ? 1 : Number(exit),
    log,
    plan: text(one(records, 'plan')?.[1]),
    running: all(records, 'running'),
    room: needed === undefined ? null : { neededKib: Number(needed), freeKib: Number(free) },
    heldBack: [...new Set(all(records, 'held'))],
  }
}

function all(records: readonly Fields[], kind: string): readonly string[] {
  return records.flatMap(([word, value = '']) => (word === kind ? [value] : []))
}

function one(records: readonly Fields[], kind: string): Fields | undefined {
  return records.find((record) => record[0] === kind)
}

function silent(host: string, cause: FailureError): FailureError {
  const failure = {
    what: `${host} does not answer any more while it is at work on packages: ${cause.failure.what}`,
    where: host,
    now: 'it goes on with that by itself; no file was changed on any host',
    next: `see that ${host} can be reached, and deploy again: what was begun there is finished first`,
  }
  return new FailureError(failure, 4, { cause })
}
