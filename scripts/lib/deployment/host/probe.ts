/** Runs probes on a host. */
import type { Probe } from '../../../../renderers/renderer.ts'
import type { Fields } from './host-side.ts'
import { fault, type Answered } from './probe-fault.ts'
import type { Session } from './session.ts'
import { runProbeCommands } from './client/commands.ts'

/** Questions to a host that were asked at the same time. */
interface Batch {
  /** Each once, by its words: one answer is as good for everybody who asked at that moment. */
  readonly runs: Map<string, Fields>
  readonly answers: Promise<ReadonlyMap<string, Answered>>
}

const gathered = new WeakMap<Session, Map<string, Batch>>()

/**
 * Runs argument vectors on a host, several at a time; what is asked in the same moment goes in one call. The answers come in the order of
 * the questions.
 */
export async function runOn(host: string, session: Session, runs: readonly Fields[]): Promise<readonly Answered[]> {
  if (runs.length === 0) return []
  const batch = batchFor(host, session)
  const keys = runs.map((run) => JSON.stringify(run))
  for (const [index, key] of keys.entries()) batch.runs.set(key, runs[index] as Fields)
  const answers = await batch.answers
  return keys.map((key) => answers.get(key) as Answered)
}

function batchFor(host: string, session: Session): Batch {
  const batches = gathered.get(session) ?? new Map<string, Batch>()
  gathered.set(session, batches)
  const open = batches.get(host)
  if (open !== undefined) return open
  const runs = new Map<string, Fields>()
  const answers = new Promise<void>((resolve) => setImmediate(resolve)).then(async () => {
    batches.delete(host)
    return await call(host, session, runs)
  })
  const batch = { runs, answers }
  batches.set(host, batch)
  return batch
}

async function call(host: string, session: Session, runs: ReadonlyMap<string, Fields>) {
  const answers = await runProbeCommands(session, host, [...runs.values()])
  return new Map([...runs.keys()].map((key, index) => [key, answers[index] as Answered]))
}

/** Every probe that is not well. */
export async function faultsOn(host: string, session: Session, probes: readonly Probe[]): Promise<readonly string[]> {
  const answers = await runOn(
    host,
    session,
    probes.map((probe) => probe.run),
  )
  return probes.flatMap((probe, index) => fault(probe, answers[index] as Answered) ?? [])
}
