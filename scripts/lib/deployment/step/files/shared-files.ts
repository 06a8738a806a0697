/** Files below /etc/pve that others write at any moment, and what becomes of a step that met them there. */
import type { Own } from '../../../../../renderers/renderer.ts'
import type { Versions } from '../../../bundle/entries/merged.ts'
import { allOf } from '../../all-of.ts'
import { isSameAmong } from '../../state/shared-entries.ts'
import { lookAt } from '../../state/inspect.ts'
import { HostRefusal } from '../../host/host-refusal.ts'
import type { Session } from '../../host/session.ts'
import type { StepEnd } from '../step-end.ts'
import type { Tools } from '../tools.ts'

/** A file that a step writes, and that others write too. */
export interface SharedFile {
  readonly host: string
  readonly path: string
  readonly own: Own
  /** Of the entries that the step sets or takes out. */
  readonly names: readonly string[]
  readonly ours: Versions
  /** The whole file, as the step found it. */
  readonly before: string
  /** The whole file, as the step writes it. */
  readonly text: string
}

/** So long, and a little more, anybody can have the lock of such a file (pve-cluster 9.1.6, memdb.c). */
const patienceMs = 130_000
/** The pause doubles with each attempt, so that a step is tried eight times at most. */
const firstPauseMs = 2000
const maxPauseMs = 40_000

/** Whether the host met somebody else at a shared file: it said so itself, and put nothing of ours there. */
export function isDisturbance(error: unknown): boolean {
  return error instanceof HostRefusal && ['shared', 'held'].includes(error.reason)
}

/**
 * Carries a step out once more, with what the others have written by then, where they were in its way and it is wholly taken back. `attempt` is told how often
 * it was tried before.
 */
export async function despiteOthers(
  { clock, report }: Omit<Tools, 'session'>,
  attempt: (before: number) => Promise<StepEnd>,
): Promise<StepEnd> {
  const until = clock.now() + patienceMs
  for (let before = 0; ; before += 1) {
    const end = await attempt(before)
    if (!isFree(end) || clock.now() >= until) return end
    report({ kind: 'waiting', detail: `${end.why}; the step is carried out again, with what is there now` })
    await clock.sleep(Math.min(firstPauseMs * 2 ** before, maxPauseMs))
  }
}

function isFree(end: StepEnd): end is Exclude<StepEnd, { readonly kind: 'confirmed' }> {
  if (end.kind === 'confirmed' || end.disturbed !== true || end.ha?.kind === 'disarmed') return false
  return end.kind === 'not-started' || Object.values(end.hosts).every(({ state }) => state === 'reverted')
}

/** Whoever changes a file without its lock may have undone what the step wrote: says where, or null where all of it is there. */
export async function overwritten(session: Session, files: readonly SharedFile[]): Promise<string | null> {
  const hosts = [...new Set(files.map(({ host }) => host))]
  const lost = await allOf(hosts, async (host) => {
    const own = files.filter((file) => file.host === host)
    const paths = own.map(({ path }) => path)
    const { texts } = await lookAt(host, session, [], paths)
    return own.filter(({ path, own: format, names, ours, text }) => {
      const is = texts[path] ?? ''
      const isGone = is === '' && format.by === 'keys' && format.waits === true
      return !isGone && !isSameAmong(format, is, text, names, ours)
    })
  })
  const paths = lost.flat().map(({ path }) => path)
  return paths.length === 0
    ? null
    : `somebody else has written ${paths.join(', ')} since, and our entries are not as the step left them`
}
