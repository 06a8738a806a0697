/** Tells the containers that had a problem before a change from those that get one later. */
import type { Probe } from '../../../renderers/renderer.ts'
import { getOwn, unique } from '../../../renderers/shared/collections.ts'
import { describeProbeFailure, listServiceProblems, type CommandResult } from './probe-failure.ts'

/** By application, its services that have a problem. An application is missing if it could not be checked. */
export type FailingServices = Readonly<Record<string, readonly string[]>>

export function isContainerProbe({ subject }: Probe): boolean {
  return subject !== undefined
}

/** `results` are those of `probes`, in order. */
export function listFailingServices(probes: readonly Probe[], results: readonly CommandResult[]): FailingServices {
  const entries = probes.flatMap((probe, index) => {
    if (probe.subject === undefined) return []
    const result = results[index]!
    const problems = describeProbeFailure(probe, result) === null ? [] : listServiceProblems(probe, result)
    return problems === null ? [] : [[probe.subject, unique(problems.map(({ service }) => service))] as const]
  })
  return Object.fromEntries(entries)
}

/** Makes the containers' probes ask only for what worked before. Other probes are unchanged. */
export function excuseFailingServices(probes: readonly Probe[], before: FailingServices): readonly Probe[] {
  return probes.flatMap((probe) => {
    if (probe.subject === undefined) return probe
    const excused = getOwn(before, probe.subject)
    return excused === undefined ? [] : { ...probe, excused }
  })
}
