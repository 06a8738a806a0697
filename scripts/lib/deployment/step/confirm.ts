/** The end of a step on one host: what it wrote stays. */
import { type GenerationRef, confirmGeneration } from '../host/client/generation.ts'
import type { Tools } from './tools.ts'

/** Tells, too, where the bytes are kept that somebody else had written. Throws a FailureError where the host does not say that it is confirmed. */
export async function confirm(
  { session, report }: Pick<Tools, 'session' | 'report'>,
  { host, generation }: GenerationRef,
): Promise<void> {
  for (const { path, savedAt } of await confirmGeneration(session, { host, generation }))
    report({ kind: 'kept', host, path, at: savedAt })
}
