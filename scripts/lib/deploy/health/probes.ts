/** Lists the probes that a host's bundle has, and runs them once. */
import type { Probe } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { asFailure, FailureError } from '../../failure.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { isServicePartOfGroupMember } from '../../hosts/state/mid-rollout.ts'

export interface PartProbe {
  /** Such as "custom.wiki". */
  readonly part: string
  readonly probe: Probe
  /** Set if only the part's group has the probe. It may then depend on the other members. */
  readonly isOfGroup?: true
}

export interface ProbeFault extends PartProbe {
  /** "unknown" if the host could not be asked. */
  readonly state: 'down' | 'unknown'
  readonly reason: string
  /** Absent if the host could not be asked. */
  readonly result?: CommandResult
}

/** The probes of the host's parts, and the further ones with which its groups check it. */
export function listPartProbes({ host, parts, groups }: HostConfigBundle): readonly PartProbe[] {
  const probes: PartProbe[] = parts.flatMap(({ id, probe: own }) => own.map((probe) => ({ part: id, probe })))
  const listed = new Set(probes.map(({ probe }) => canonicalJson(probe)))

  for (const member of groups.flatMap(({ members }) => members).filter((each) => each.host === host)) {
    const part = parts.find(({ id }) => isServicePartOfGroupMember(id, member.id))?.id
    for (const probe of member.up) {
      if (part === undefined || listed.has(canonicalJson(probe))) continue
      listed.add(canonicalJson(probe))
      probes.push({ part, probe, isOfGroup: true })
    }
  }
  return probes
}

/** Needs one call, which other queries of the host share if they start in the same turn of the event loop. */
export async function findProbeFaults(
  session: Session,
  host: string,
  probes: readonly PartProbe[],
): Promise<readonly ProbeFault[]> {
  const commands = probes.map(({ probe }) => probe.run)
  const results = await runBatchedCommands(host, session, commands).catch(asFailure)
  if (results instanceof FailureError)
    return probes.map((each) => ({ ...each, state: 'unknown', reason: results.failure.what }))

  return probes.flatMap((each, index) => {
    const result = results[index]!
    const reason = describeProbeFailure(each.probe, result)
    return reason === null ? [] : { ...each, state: 'down', reason, result }
  })
}
