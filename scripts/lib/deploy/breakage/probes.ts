/** Finds the probes of the changed hosts that passed before a run, and fail after it. */
import { isDeepStrictEqual } from 'node:util'
import { parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import type { Breakage } from '../../engine/outcome.ts'
import { createBundleLookup, type RolloutState } from '../../engine/step/rollout-state.ts'
import { isContainerProbe } from '../../hosts/container-problems.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { findProbeFaults, listPartProbes, type PartProbe, type ProbeFault } from '../health/probes.ts'
import { describeUnchecked, findLastingFaults, settleSeconds, type BaselineReader, type Moment } from './comparison.ts'
import { findBrokenContainers, recordContainerBaseline } from './containers.ts'
import type { RunScope } from './scope.ts'

interface HostBaseline {
  readonly host: string
  readonly passed: readonly PartProbe[]
  readonly failed: readonly PartProbe[]
}

export const watchProbes: BaselineReader = async (run, state, scope) => {
  const verified = findVerifiedPart(state)
  const isWatched = ({ part, probe }: PartProbe) => part !== verified && !isContainerProbe(probe)
  const hosts = [...scope.changed].filter((host) => !state.lost.has(host) && !scope.stopped.has(host))

  const baselines = await mapConcurrently(hosts, async (host): Promise<HostBaseline> => {
    const manifest = state.facts.get(host)?.manifest
    const probes = manifest == null ? [] : listPartProbes(manifest).filter(isWatched)
    const [failed] = await Promise.all([
      findProbeFaults(run.session, host, probes),
      recordContainerBaseline(run, state.facts, host),
    ])
    return { host, failed, passed: probes.filter(({ probe }) => failed.every((fault) => fault.probe !== probe)) }
  })

  return async (moment) => {
    const { only } = moment
    const compared = baselines.filter(({ host }) => host === (only?.host ?? host))
    const found = await mapConcurrently(compared, async (baseline) => {
      // The time of the other probes starts once the containers are up.
      const broken = await findBrokenContainers(moment, baseline.host)
      const isJudged = (each: PartProbe) =>
        isWatched(each) && each.part === (only?.part ?? each.part) && broken.every(({ name }) => name !== each.part)
      const probes = listExpectedProbes(moment, baseline, scope).filter(isJudged)
      return { broken, faults: await findHostFaults(moment, baseline.host, probes) }
    })
    const byPart = Map.groupBy(
      found.flatMap(({ faults }) => faults),
      ({ part, state: health }) => `${part} ${health}`,
    )
    return [...found.flatMap(({ broken }) => broken), ...byPart.values().map(describeBrokenPart)]
  }
}

/**
 * If a rollout changes only one part, its steps have the last word on that part. That is not so for a custom item or an
 * application on several hosts, which may depend on each other without being a group.
 */
function findVerifiedPart({ rollout }: RolloutState): string | null {
  const [first, ...others] = rollout.waves.flat()
  if (first === undefined || others.some(({ part }) => part !== first.part)) return null
  const isWrittenByUser = isCustomPart(first.part) || parseApplicationPartId(first.part) !== null
  return others.length > 0 && isWrittenByUser ? null : first.part
}

/** The probes that have passed before the run, or in their own step. */
function listExpectedProbes({ run, state }: Moment, { host, passed, failed }: HostBaseline, scope: RunScope) {
  const target = state.target.hosts[host]
  if (target === undefined || target.leaves === true || isLeftOut(run, host)) return []

  const isGone = (peer: string) => scope.stopped.has(peer) || state.target.hosts[peer]?.leaves === true
  const hasPassedInStep = ({ part, probe, isOfGroup }: PartProbe) =>
    state.confirmedParts.get(host)?.has(part) === true &&
    // A step leaves these out if another member is down.
    isOfGroup !== true &&
    probe.peers === undefined &&
    failed.every((each) => each.part !== part)

  return listPartProbes(createBundleLookup(state)(target, host)).filter((current) => {
    const isSame = (earlier: PartProbe) => isSameProbe(earlier, current)
    if (current.probe.peers?.some(isGone) === true || failed.some(isSame)) return false
    return passed.some(isSame) || hasPassedInStep(current)
  })
}

/** A commit may reword a probe, or move it to another port. A group's probe that changes is left to the steps. */
function isSameProbe(earlier: PartProbe, current: PartProbe): boolean {
  if (earlier.part !== current.part) return false
  if (current.isOfGroup === true) return isDeepStrictEqual(earlier.probe, current.probe)
  return (
    earlier.probe.title === current.probe.title ||
    (isDeepStrictEqual(earlier.probe.run, current.probe.run) && earlier.probe.stdout === current.probe.stdout)
  )
}

async function findHostFaults(moment: Moment, host: string, probes: readonly PartProbe[]) {
  const faults = await findLastingFaults(moment, {
    awaited: `the probes on ${host} to pass`,
    host,
    subjects: probes,
    seconds: ({ probe }) => Math.max(probe.withinSeconds, settleSeconds.usual),
    async findFaults(failing) {
      const found = await findProbeFaults(moment.run.session, host, failing)
      return failing.map(({ probe }) => found.find((fault) => fault.probe === probe) ?? null)
    },
  })
  return faults.map((fault) => ({ ...fault, host }))
}

/** `faults` has one part's faults on each host. */
function describeBrokenPart(faults: readonly (ProbeFault & { readonly host: string })[]): Breakage {
  const { part, state, reason, host: first } = faults[0]!
  const hosts = [...new Set(faults.map(({ host }) => host))].toSorted()
  const detail = hosts.length === 1 ? reason : `on ${first}: ${reason}`
  const subject = `${part} on ${abbreviateHostList(hosts)}`

  const breakage = { kind: 'probe', name: part, hosts, state } as const
  if (state === 'unknown') return { ...breakage, ...describeUnchecked(subject, detail) }

  const what = `${subject} fails its probe (${detail})`
  const next = `check what ${part} needs from the other changes; if it is no longer wanted, remove it in the same commit`
  return { ...breakage, what, next }
}
