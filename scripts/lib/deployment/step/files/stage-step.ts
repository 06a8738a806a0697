/** The files of a step on all its hosts: sent, accepted by the checkers there, or removed again. Nothing of them is in place. */
import { FailureError } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import { HostRefusal } from '../../host/host-refusal.ts'
import type { Job } from '../job.ts'
import { stage } from '../../host/client/stage.ts'
import { validate } from './validate.ts'
import { type GenerationRef, discardGeneration } from '../../host/client/generation.ts'
import type { Tools } from '../tools.ts'

/** How the checkers saw the files. */
export type Checked = Awaited<ReturnType<typeof validate>>

export async function stageStep({ session }: Tools, { stages }: Job): Promise<void> {
  await allOf(stages, (wanted) => stage(session, wanted))
}

/** Throws a FailureError where a host does not accept them. */
export async function checkStep({ session }: Tools, { stages, checks }: Job): Promise<Checked> {
  const seen = await allOf(stages, ({ host, generation }) => validate(session, host, generation, checks[host] ?? []))
  return { real: seen.every(({ real }) => real) }
}

/** What cannot be removed now is removed by the next run. */
export async function discardStep(tools: Tools, stages: readonly GenerationRef[]): Promise<void> {
  await allOf(stages, (laid) => discard(tools, laid))
}

async function discard({ session }: Tools, { host, generation }: GenerationRef): Promise<void> {
  for (const isLast of [false, true]) {
    try {
      await discardGeneration(session, { host, generation })
      return
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      if (isLast || error instanceof HostRefusal) return
      session.renew(host)
    }
  }
}
