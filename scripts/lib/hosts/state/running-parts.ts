/**
 * Finds service parts that already run on a host although quorate never deployed them. A change could interrupt these
 * parts.
 */
import type { ServicePartManifest, LabRendering } from '../../bundle/rendering.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import { runProbesAndListFailures } from '../probe.ts'
import type { Session } from '../session.ts'

/** By host, the IDs of parts that are not in its manifest but pass the target's probes. */
export type RunningServicePartsByHost = ReadonlyMap<string, ReadonlySet<string>>

/**
 * Runs the parts' probes on each reachable host and writes nothing. A part without probes counts as running if any of
 * its files exists.
 */
export async function findUnmanagedRunningServiceParts(
  session: Session,
  facts: LabFacts,
  target: LabRendering,
): Promise<RunningServicePartsByHost> {
  const existing = [...facts.values()].filter(({ isUncreated }) => isUncreated !== true)
  const queries = existing.map(async (fact) => {
    const deployed = new Set(fact.manifest?.parts.map(({ id }) => id))
    const unmanaged = (target.hosts[fact.host]?.parts ?? []).filter(({ id }) => !deployed.has(id))
    const isPartRunning = await Promise.all(unmanaged.map((part) => isRunning(session, fact, part)))
    const parts = new Set(unmanaged.filter((_, index) => isPartRunning[index]).map(({ id }) => id))
    const complete = unmanaged.filter((part) =>
      unmanaged.every((other) => parts.has(other.id) || !isSameMember(part.id, other.id)),
    )
    return [fact.host, new Set(complete.map(({ id }) => id))] as const
  })
  return new Map(await Promise.all(queries))
}

async function isRunning(
  session: Session,
  { host, paths }: HostFacts,
  { files, probe }: ServicePartManifest,
): Promise<boolean> {
  if (probe.length === 0) return files.some(({ path }) => paths[path]?.kind === 'file')
  return (await runProbesAndListFailures(host, session, probe)).length === 0
}

/** "corosync" and "corosync.unit" form one member, so neither counts as running without the other. */
function isSameMember(a: string, b: string): boolean {
  return a === b || a.startsWith(`${b}.`) || b.startsWith(`${a}.`)
}
