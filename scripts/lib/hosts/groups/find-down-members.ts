/** Finds the members that are down before anything changes, and adapts the later health checks to them. */
import type { GroupMember, Id, Probe } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { extractHostFromMemberId } from '../../rollout/safety/interruption.ts'
import type { Session } from '../session.ts'
import { probeGroupHealth, type HealthCheckSpec } from './group-health.ts'

/** By member, why it counts as down. */
export type DownMembers = ReadonlyMap<Id, string>

/** A member that cannot be asked is not down. Neither is one that only misses a peer that is down. */
export async function findDownMembers(
  session: Session,
  specs: readonly HealthCheckSpec[],
  lost: ReadonlySet<string>,
): Promise<DownMembers> {
  const found = await mapConcurrently(specs, async (spec) => {
    const all = new Set(spec.members.map(({ id }) => id))
    const probeWithout = async (peers: Pick<ReadonlySet<Id>, 'has'>): Promise<DownMembers> => {
      const health = await probeGroupHealth({ ...excuseMembers(spec, peers), mayBeDown: all }, session, lost)
      return health.excused ?? new Map()
    }

    const failing = await probeWithout(new Set())
    const hasPeers = spec.members.some(({ up }) => up.some(({ peers }) => peers !== undefined))
    return failing.size > 0 && hasPeers ? await probeWithout(await probeWithout(all)) : failing
  })
  return new Map(found.flatMap((members) => [...members]))
}

/** Checks a part as a group of its own. `id` has the form "PART@HOST". */
export function buildPartCheck(id: Id, up: readonly Probe[]): HealthCheckSpec {
  const members = [{ id, host: extractHostFromMemberId(id), votes: 1, needs: [], provides: [], up }]
  return { group: { id, kind: 'pool', minimum: 0, soakSeconds: 0, members, agree: [] }, members }
}

export function describeDownMembers(down: DownMembers): readonly string[] {
  return [...down].map(([id, why]) => `${id} was down before this run: ${why}`)
}

/** Lets these members fail their probes, and omits the other members' probes that need them. */
export function excuseMembers(spec: HealthCheckSpec, down: Pick<ReadonlySet<Id>, 'has'>): HealthCheckSpec {
  const excused = spec.members.filter(({ id }) => down.has(id))
  if (excused.length === 0) return spec

  const hosts = excused.map(({ host }) => host)
  const members = spec.members.map((member) => ({ ...member, up: omitProbesOfPeers(member.up, member.host, hosts) }))
  return { ...spec, members, mayBeDown: new Set(excused.map(({ id }) => id)) }
}

/** A probe that names its own host too checks another service on those hosts, such as a proxy's backend. */
export function omitProbesOfPeers(probes: readonly Probe[], host: string, down: readonly string[]): readonly Probe[] {
  return probes.filter(({ peers = [] }) => peers.includes(host) || !peers.some((peer) => down.includes(peer)))
}

/** A probe that the commit replaces may be wrong, so a member that fails it is asked again with the commit's probes. */
export function addNewProbes(spec: HealthCheckSpec): HealthCheckSpec {
  const next = new Map(spec.group.members.map(({ id, up }) => [id, up]))
  const isReplaced = ({ id, up }: GroupMember) => {
    const kept = new Set((next.get(id) ?? up).map((probe) => canonicalJson(probe)))
    return up.some((probe) => !kept.has(canonicalJson(probe)))
  }

  const changed = spec.members.filter(isReplaced)
  return changed.length === 0 ? spec : { ...spec, newProbes: new Map(changed.map(({ id }) => [id, next.get(id)!])) }
}
