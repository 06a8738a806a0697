/** Handles files in /etc/pve that others can write at any time, and retries a step that conflicts with such a write. */
import type { Fault } from '../../../failure.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { haveSameConfigFileEntries } from '../../../hosts/state/shared-entries.ts'
import { inspectFilesOnHost } from '../../../hosts/state/inspect.ts'
import { HostRefusedCallError } from '../../../hosts/call-errors.ts'
import type { Session } from '../../../hosts/session.ts'
import type { StepResult, CoManagedFileWrite, FailedStepResult } from '../step-result.ts'
import type { StepContext } from '../context.ts'

/** Slightly longer than any process can hold the lock on such a file (pve-cluster 9.1.6, memdb.c). */
const retryTimeoutMs = 130_000
/** The pause doubles with each attempt, so that a step is tried at most eight times. */
const firstPauseMs = 2000
const maxPauseMs = 40_000

/**
 * Whether the host reported a conflict with another writer of a shared file. If so, the host wrote none of the step's
 * changes to that file.
 */
export function isConcurrentWriteError(error: unknown): boolean {
  return error instanceof HostRefusedCallError && ['shared', 'held'].includes(error.reason)
}

/**
 * Retries a step that failed because of a concurrent write and was fully rolled back. The retry builds on the other
 * writer's changes. `attempt` receives the number of previous attempts.
 */
export async function retryOnConcurrentWrite(
  { clock, report }: Omit<StepContext, 'session'>,
  attempt: (previousAttempts: number) => Promise<StepResult>,
): Promise<StepResult> {
  const until = clock.now() + retryTimeoutMs
  for (let previousAttempts = 0; ; previousAttempts += 1) {
    const result = await attempt(previousAttempts)
    if (!canRetry(result) || clock.now() >= until) return result
    report({ kind: 'waiting', detail: `${result.why}; retrying the step with the current content` })
    await clock.sleep(Math.min(firstPauseMs * 2 ** previousAttempts, maxPauseMs))
  }
}

function canRetry(result: StepResult): result is FailedStepResult {
  if (result.kind === 'confirmed' || result.hadConcurrentWrite !== true || result.ha?.kind === 'disarmed') return false
  return result.kind === 'not-started' || Object.values(result.hosts).every(({ state }) => state === 'reverted')
}

/**
 * A writer that ignores the lock may have undone the step's changes. Returns null if all changes are intact.
 */
export async function detectOverwrittenConfigEntries(
  session: Session,
  files: readonly CoManagedFileWrite[],
): Promise<Fault | null> {
  const changed = await mapConcurrently([...Map.groupBy(files, ({ host }) => host)], async ([host, hostFiles]) => {
    const paths = hostFiles.map(({ path }) => path)
    const { texts } = await inspectFilesOnHost(host, session, [], paths)
    return hostFiles.filter(({ path, ownership: format, names, entryVersions, text }) => {
      const current = texts[path] ?? ''
      const isRemoved = current === '' && format.by === 'keys' && format.waits === true
      return !isRemoved && !haveSameConfigFileEntries(format, current, text, names, entryVersions)
    })
  })
  const paths = changed.flat().map(({ path }) => path)
  if (paths.length === 0) return null
  const text = `someone else wrote to ${paths.join(', ')} during the step and changed quorate's entries`
  return { text, traits: { paths } }
}
