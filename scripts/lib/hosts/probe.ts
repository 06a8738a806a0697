/** Runs probes on a host. */
import type { Probe } from '../../../renderers/renderer.ts'
import type { TabSeparatedFields } from './script-call.ts'
import { describeProbeFailure, type CommandResult } from './probe-failure.ts'
import type { Session } from './session.ts'
import { runProbeCommands } from './client/commands.ts'
import { combineHealthQueries } from './application-health.ts'

/** The commands requested for one host in the same event loop turn. */
interface CommandBatch {
  /** Keyed by argument vector, so that callers of the same command share one result. */
  readonly runs: Map<string, TabSeparatedFields>
  readonly results: Promise<ReadonlyMap<string, CommandResult>>
}

const pendingBatches = new WeakMap<Session, Map<string, CommandBatch>>()

/**
 * Runs commands on a host concurrently and returns their results in order. Commands requested in the same event loop
 * turn are sent in one call.
 */
export async function runBatchedCommands(
  host: string,
  session: Session,
  runs: readonly TabSeparatedFields[],
): Promise<readonly CommandResult[]> {
  if (runs.length === 0) return []
  const batch = currentBatch(host, session)
  const keys = runs.map((run) => JSON.stringify(run))
  for (const [index, key] of keys.entries()) batch.runs.set(key, runs[index] as TabSeparatedFields)
  const results = await batch.results
  return keys.map((key) => results.get(key) as CommandResult)
}

function currentBatch(host: string, session: Session): CommandBatch {
  const batches = pendingBatches.get(session) ?? new Map<string, CommandBatch>()
  pendingBatches.set(session, batches)
  const pending = batches.get(host)
  if (pending !== undefined) return pending
  const runs = new Map<string, TabSeparatedFields>()
  const results = new Promise<void>((resolve) => setImmediate(resolve)).then(async () => {
    batches.delete(host)
    const outputs = await combineHealthQueries([...runs.values()], (commands) =>
      runProbeCommands(session, host, commands),
    )
    return new Map([...runs.keys()].map((key, index) => [key, outputs[index] as CommandResult]))
  })
  const batch = { runs, results }
  batches.set(host, batch)
  return batch
}

/** Runs the probes and returns a message for each one that failed. */
export async function listProbeFailures(
  host: string,
  session: Session,
  probes: readonly Probe[],
): Promise<readonly string[]> {
  const runs = probes.map((probe) => probe.run)
  const results = await runBatchedCommands(host, session, runs)
  return probes.flatMap((probe, index) => describeProbeFailure(probe, results[index] as CommandResult) ?? [])
}
