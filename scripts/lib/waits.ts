/** What this process is waiting for, so that a command that has been silent for a while can say so. */
import { unique } from '../../renderers/shared/collections.ts'

/** The most informative first: a condition that is polled, a call of the host script, and plain SSH. */
const levels = ['condition', 'call', 'ssh'] as const

interface Wait {
  readonly level: (typeof levels)[number]
  /** Completes "waiting for …". */
  readonly subject: string | (() => string)
  readonly startedAt: number
}

const active = new Set<Wait>()
let lastCall: { readonly wait: Wait; readonly endedAt: number } | null = null

/** Longer than the pause of any polling loop. */
const maxPauseMs = 11_000

/** Runs `work`, and lists `subject` as awaited meanwhile. */
export async function whileWaiting<T>(
  level: Wait['level'],
  subject: Wait['subject'],
  work: () => Promise<T>,
): Promise<T> {
  const wait = { level, subject, startedAt: Date.now() }
  active.add(wait)
  try {
    return await work()
  } finally {
    active.delete(wait)
    if (level === 'call') lastCall = { wait, endedAt: performance.now() }
  }
}

/** For the start of a command, because an earlier one in the same process may have abandoned a call. */
export function forgetWaits(): void {
  active.clear()
  lastCall = null
}

/** The subjects of the most informative level, oldest first. Between two polls, that of the last call. */
export function listCurrentWaits(): readonly string[] {
  const recent = lastCall !== null && performance.now() - lastCall.endedAt < maxPauseMs ? [lastCall.wait] : []
  return unique((selectMostInformative([...active]) ?? recent).map(describeSubject))
}

/** The waits of the most informative level that have lasted for `minSeconds` or more, oldest first. */
export function listLongWaits(minSeconds: number): readonly { readonly subject: string; readonly seconds: number }[] {
  const elapsed = ({ startedAt }: Wait) => Math.floor((Date.now() - startedAt) / 1000)
  const waits = selectMostInformative([...active].filter((wait) => elapsed(wait) >= minSeconds)) ?? []
  return waits.map((wait) => ({ subject: describeSubject(wait), seconds: elapsed(wait) }))
}

function selectMostInformative(waits: readonly Wait[]): readonly Wait[] | undefined {
  return levels.map((level) => waits.filter((wait) => wait.level === level)).find(({ length }) => length > 0)
}

function describeSubject({ subject }: Wait): string {
  return typeof subject === 'string' ? subject : subject()
}
