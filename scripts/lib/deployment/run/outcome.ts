/** What has happened so far in a run, and the outcome that follows from it. */
import { grouped } from '../../rollout/grouped.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { Facts } from '../state/facts.ts'
import type { Progress, Run } from './run.ts'
import { logsOf } from './after-failure/logs-to-read.ts'
import { packagesOf } from './packages-outcome.ts'
import { isAsked } from '../only.ts'
import type { HostOutcome, Outcome, StepOutcome, Ending } from '../outcome.ts'
import { differing, notUpToDate } from '../state/not-up-to-date.ts'
import type { DeployRequest } from '../request.ts'
import type { StepEnd } from '../step/step-end.ts'

/** A run, as far as its outcome depends on it. */
export type Asked = DeployRequest & Pick<Run, 'progress'>

/** Per host and per step, from what was seen only. */
export function outcomeOf(run: Asked, ending: Ending | null): Outcome {
  const { target, progress } = run
  const steps = progress.rollout?.waves.flat() ?? []
  const hosts = Object.keys(target.hosts).toSorted()
  const late = lateHosts(run)
  const logs = steps.flatMap(({ id, writes }) => {
    const end = progress.ends.get(id)
    return end?.kind === 'undone' ? logsOf(writes, end.since) : []
  })
  return {
    format: 1,
    lab: target.lab,
    rollout: progress.rollout?.digest ?? null,
    commit: run.commit,
    exit: ending?.exit ?? 0,
    hosts: Object.fromEntries(hosts.map((host) => [host, hostOutcome(run, steps, host, late.get(host) ?? null)])),
    steps: steps.map((step) => ({ id: step.id, ...stepOutcome(run, step) })),
    failure: ending?.failure ?? null,
    ...(logs.length === 0 ? {} : { logs }),
    ...(progress.adopted === undefined || progress.adopted.length === 0 ? {} : { adopted: progress.adopted }),
    ...leftBy(progress, steps),
    ...packagesOf(run),
    ...(progress.edits === undefined ? {} : { edits: progress.edits }),
  }
}

/** What confirmed steps have left on its hosts. */
function leftBy({ ends, back }: Progress, steps: readonly Step[]): Pick<Outcome, 'left'> {
  const done = steps.filter(({ id }) => ends.get(id)?.kind === 'confirmed' && !back.has(id))
  const changes = done.flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const left = changes.flatMap(({ host, path, stays }) => (stays === true ? [{ host, path }] : []))
  return left.length === 0 ? {} : { left }
}

function stepOutcome({ apply, progress: { ends, back } }: Asked, { id }: Step): Omit<StepOutcome, 'id'> {
  const end = ends.get(id)
  if (end === undefined) return { outcome: 'not-started', detail: apply ? 'not begun' : 'would be done' }
  return { ...stepEnd(end, back.get(id)), ...(end.ha === undefined ? {} : { ha: end.ha.kind }) }
}

function stepEnd(end: StepEnd, taken: 'reverted' | 'unknown' | undefined): Omit<StepOutcome, 'id'> {
  const faults = end.kind !== 'confirmed' && end.faults.length > 0 ? { faults: end.faults } : {}
  if (end.kind === 'not-started') return { outcome: 'not-started', detail: end.why, ...faults }
  if (end.kind === 'undone') {
    const clean = Object.values(end.hosts).every(({ state }) => state === 'reverted')
    return { outcome: clean ? 'reverted' : 'unknown', detail: end.why, ...faults }
  }
  if (taken === undefined) return { outcome: 'confirmed', detail: 'confirmed' }
  return {
    outcome: taken,
    detail: taken === 'reverted' ? 'confirmed, and taken back later' : 'confirmed; taking it back failed',
  }
}

function hostOutcome(run: Asked, steps: readonly Step[], host: string, late: string | null): HostOutcome {
  const outcome = outcomeOfSteps(run, steps, host, late)
  const relocation = run.progress.relocated?.[host]
  if (relocation === undefined) return outcome
  if (!run.apply) return { ...outcome, detail: `with --apply it ${relocation}`, behind: true }
  if (outcome.outcome !== 'unchanged') return { ...outcome, detail: `${outcome.detail}; moved or renamed before that` }
  return { ...outcome, outcome: 'applied', detail: 'moved or renamed' }
}

function outcomeOfSteps(run: Asked, steps: readonly Step[], host: string, late: string | null): HostOutcome {
  const { progress } = run
  if (!progress.facts.has(host)) return notAsked(run, host)
  const own = steps.filter((step) => concerns(progress, step, host))
  const states = own.map((step) => stateOn(progress, step, host))
  const numbers = (state: string) => own.filter((_, index) => states[index] === state).map(({ id }) => id)
  const list = (state: string) => `${numbers(state).length === 1 ? 'step' : 'steps'} ${numbers(state).join(', ')}`
  if (numbers('unknown').length > 0) {
    const end = progress.ends.get(numbers('unknown')[0] as number)
    const why = end?.kind === 'undone' ? end.hosts[host]?.detail : undefined
    return { outcome: 'unknown', detail: `${list('unknown')}: ${why ?? 'what it holds now is not known'}` }
  }
  const left = {
    ...(numbers('none').length > 0 ? { notBegun: numbers('none') } : {}),
    ...(late === null ? {} : { behind: true as const }),
  }
  const rest = `${numbers('none').length > 0 ? `, ${list('none')} not begun` : ''}${late === null ? '' : `; ${late}`}`
  if (numbers('confirmed').length > 0)
    return { outcome: 'applied', detail: `${list('confirmed')} confirmed${rest}`, ...left }
  if (numbers('reverted').length > 0)
    return { outcome: 'reverted', detail: `${list('reverted')} taken back${rest}`, ...left }
  const begun = own.length === 0 ? null : `${list('none')} ${run.apply ? 'not begun' : 'would be done'}`
  const detail = [begun, late].filter((each) => each !== null).join('; ') || 'up to date'
  return { outcome: 'unchanged', detail: progress.recorded.has(host) ? `${detail}; written down` : detail, ...left }
}

/** Whether what the host holds depends on how the step ended. What all nodes share one of them writes for all. */
function concerns({ ends }: Progress, { id, writes }: Step, host: string): boolean {
  const end = ends.get(id)
  if (end?.kind === 'undone' && Object.hasOwn(end.hosts, host)) return true
  return writes.some((write) => write.host === host && (write.changes.length > 0 || end?.kind !== 'confirmed'))
}

function stateOn({ ends, back }: Progress, { id }: Step, host: string): 'none' | 'confirmed' | 'reverted' | 'unknown' {
  const end = ends.get(id)
  if (end === undefined || end.kind === 'not-started') return 'none'
  if (end.kind === 'confirmed') return back.get(id) ?? 'confirmed'
  const isBack = Object.values(end.hosts).every(({ state }) => state === 'reverted')
  return end.hosts[host]?.state ?? (isBack ? 'reverted' : 'unknown')
}

/** By host: what it lacks that no step of the rollout brings. */
function lateHosts(run: Asked): ReadonlyMap<string, string> {
  const { target, only, progress } = run
  const { facts, rollout } = progress
  const byHand = new Set(rollout?.byHand?.map(({ service }) => service))
  if (rollout !== null && only.length === 0 && byHand.size === 0) return new Map()
  const byHost = grouped(differing(facts, target), ({ host }) => host)
  const late = (fact: Facts): string | null => {
    const all = byHost.get(fact.host) ?? []
    const why = notUpToDate(fact, all)
    if (rollout === null || why === null) return why
    if (!isAsked(run, fact.host)) return `left out (--only), and ${why}`
    const services = [...new Set(all.flatMap(({ service }) => service ?? []))].filter((each) => byHand.has(each))
    return services.length === 0 ? null : `${services.join(', ')} as before, until it is done by hand`
  }
  return new Map(
    [...facts.values()].flatMap((fact) => {
      const why = late(fact)
      return why === null ? [] : [[fact.host, why] as const]
    }),
  )
}

function notAsked({ target, without }: Asked, host: string): HostOutcome {
  if (without.includes(host)) return { outcome: 'unknown', detail: 'left out (--without)' }
  if (target.hosts[host]?.parts.length === 0 && target.hosts[host]?.kind === 'guest') {
    return { outcome: 'unchanged', detail: 'it has no files' }
  }
  return { outcome: 'unknown', detail: 'nothing was written on it; what it holds was not read' }
}
