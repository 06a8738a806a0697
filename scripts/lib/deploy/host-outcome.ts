/** Builds each host's row in the outcome of a run, from its steps, its operations and the steps on its node. Pure. */
import { isSelectedByOnly } from '../hosts/host-selection.ts'
import { listHeldParts } from '../engine/held-applications.ts'
import type { DeployOutcome, HostDeployOutcome } from '../engine/outcome.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { unique, sortedEntries, omitUndefined, unlessEmpty } from '../../../renderers/shared/collections.ts'
import type { Step } from '../rollout/rollout.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import { describeLeftOutHost, mapLeftOutHosts, type LeftOutReason } from '../engine/left-out.ts'
import type { RunProgress, DeploymentOutcomeInput } from '../engine/run.ts'
import type { OperationRecord } from '../hosts/operations/operation.ts'
import { findOutdatedFiles, describeOutdatedHost } from '../hosts/state/assess.ts'
import type { StepResult } from '../engine/step/step-result.ts'
import { changesGuestConfig } from './step-writes.ts'

type Run = DeploymentOutcomeInput
type StepState = 'none' | 'confirmed' | 'reverted' | 'unknown'

export function buildHostOutcomes(run: Run, steps: readonly Step[]): DeployOutcome['hosts'] {
  const { facts, operations, recorded } = run.progress
  const outdated = findOutdatedHosts(run)
  const leftOut = mapLeftOutHosts(run)
  const records = operations.listRecords().filter(({ status }) => status !== 'nothing-to-do')
  const heldParts = listHeldParts(run.progress)
  const describeHost = (host: string): HostDeployOutcome => {
    const fromSteps = facts.has(host)
      ? hostOutcomeFromSteps(run, steps, host, outdated.get(host))
      : uninspectedHostOutcome(run, host, leftOut.get(host))
    const ownRecords = records.filter(({ hosts }) => hosts.includes(host))
    const own = addOperations(run, fromSteps, ownRecords)
    // The state of a skipped guest is not known, and its detail says only why.
    const outcome = fromSteps.outcome === 'unknown' ? own : addNodeSteps(run, own, steps, host)
    // A run that ends before it has a plan has no operation for a new guest, and neither has a run with --only.
    if (facts.get(host)?.isUncreated === true && outcome.detail === '')
      return { ...outcome, detail: 'not created', behind: true }
    const held = heldParts.flatMap((each) => (each.host === host ? each.part : []))
    if (held.length > 0) {
      const detail = [outcome.detail, `${held.join(', ')} left out`].filter((text) => text !== '').join('; ')
      return { ...outcome, detail, behind: true }
    }
    const isRecorded = recorded.has(host) && fromSteps.outcome === 'unchanged'
    return { ...outcome, detail: `${outcome.detail || 'up to date'}${isRecorded ? '; state recorded' : ''}` }
  }
  return Object.fromEntries(sortedEntries(run.target.hosts).map(([host]) => [host, describeHost(host)]))
}

/** For each outdated host, describes the missing changes that this rollout would not apply. */
function findOutdatedHosts(run: Run): ReadonlyMap<string, string> {
  const { facts, rollout } = run.progress
  const outdated = new Map<string, string>()
  const byHand = new Set(rollout?.byHand?.map(({ service }) => service))
  if (rollout !== null && run.only.length === 0 && byHand.size === 0) return outdated
  const byHost = Map.groupBy(findOutdatedFiles(facts, run.target), ({ host }) => host)
  for (const [host, fact] of facts) {
    const files = byHost.get(host) ?? []
    const reason = describeOutdatedHost(fact, files)
    if (reason === null) continue
    const manual = unique(files.flatMap(({ service }) => service ?? [])).filter((service) => byHand.has(service))
    if (rollout === null) outdated.set(host, reason)
    else if (!isSelectedByOnly(run, host)) outdated.set(host, `skipped (--only), ${reason}`)
    else if (manual.length > 0) outdated.set(host, `${manual.join(', ')} unchanged until you make the change manually`)
  }
  return outdated
}

function hostOutcomeFromSteps(run: Run, steps: readonly Step[], host: string, outdated?: string): HostDeployOutcome {
  const { progress } = run
  const ids: Record<StepState, number[]> = { none: [], confirmed: [], reverted: [], unknown: [] }
  for (const step of steps)
    if (affectsHost(progress, step, host)) ids[stepStateOnHost(progress, step, host)].push(step.id)
  const list = (state: StepState) => `${inflect(ids[state], 'step')} ${ids[state].join(', ')}`
  if (ids.unknown[0] !== undefined) {
    const result = progress.stepResults.get(ids.unknown[0])
    const reason = result?.kind === 'undone' ? result.hosts[host]?.detail : undefined
    return { outcome: 'unknown', detail: `${list('unknown')}: ${reason ?? 'its current state is unknown'}` }
  }
  const left = omitUndefined({ notBegun: unlessEmpty(ids.none), behind: outdated === undefined ? undefined : true })
  const rest = `${ids.none.length > 0 ? `, ${list('none')} not started` : ''}${outdated === undefined ? '' : `; ${outdated}`}`
  const undone = ids.reverted.length > 0 ? `, ${list('reverted')} rolled back` : ''
  if (ids.confirmed.length > 0)
    return { outcome: 'applied', detail: `${list('confirmed')} confirmed${undone}${rest}`, ...left }
  if (ids.reverted.length > 0) return { outcome: 'reverted', detail: `${list('reverted')} rolled back${rest}`, ...left }
  const pending = ids.none.length === 0 ? undefined : `${list('none')} ${run.apply ? 'not started' : 'would run'}`
  return { outcome: 'unchanged', detail: [pending, outdated].filter((text) => text !== undefined).join('; '), ...left }
}

/** Whether a step that wrote to the host is confirmed, and has not been rolled back. */
export function hasConfirmedStepOnHost(progress: RunProgress, host: string): boolean {
  const steps = progress.rollout?.waves.flat().filter((step) => affectsHost(progress, step, host)) ?? []
  return steps.some((step) => stepStateOnHost(progress, step, host) === 'confirmed')
}

/** Whether the host's files depend on the step's result. One node writes a shared file on behalf of all nodes. */
function affectsHost({ stepResults }: RunProgress, { id, writes }: Step, host: string): boolean {
  const result = stepResults.get(id)
  if (result?.kind === 'undone' && Object.hasOwn(result.hosts, host)) return true
  return writes.some((write) => write.host === host && (write.changes.length > 0 || result?.kind !== 'confirmed'))
}

function stepStateOnHost(progress: RunProgress, { id }: Step, host: string): StepState {
  const result = progress.stepResults.get(id)
  if (result === undefined || result.kind === 'not-started') return 'none'
  if (result.kind === 'confirmed') return progress.rollbackResults.get(id) ?? 'confirmed'
  return result.hosts[host]?.state ?? stateOfUndoneStep(result)
}

export function stateOfUndoneStep({ hosts }: Extract<StepResult, { kind: 'undone' }>): 'reverted' | 'unknown' {
  return Object.values(hosts).every(({ state }) => state === 'reverted') ? 'reverted' : 'unknown'
}

function uninspectedHostOutcome({ target }: Run, host: string, reason?: LeftOutReason): HostDeployOutcome {
  const leftOut = reason === undefined ? null : describeLeftOutHost(reason)
  if (leftOut !== null) return leftOut
  if (target.hosts[host]?.os === 'other') return { outcome: 'unchanged', detail: 'no login (os: other)' }
  if (target.hosts[host]?.parts.length === 0 && target.hosts[host]?.kind === 'guest')
    return { outcome: 'unchanged', detail: 'no managed files' }
  return { outcome: 'unknown', detail: 'not inspected; nothing was written to it' }
}

/** Adds the host's operations to what its steps have done. `fromSteps` has no detail if they say nothing. */
function addOperations(run: Run, fromSteps: HostDeployOutcome, records: readonly OperationRecord[]): HostDeployOutcome {
  const describe = ({ status, title, done, notDone, partlyDone }: OperationRecord) => {
    if (status === 'done') return done
    if (status === 'failed') return partlyDone ?? notDone ?? `did not finish: ${title}`
    return notDone ?? `${run.apply ? 'not started' : 'with --apply'}: ${title}`
  }
  const detail = [...new Set(records.map(describe)), fromSteps.detail].filter((text) => text !== '').join('; ')
  let { outcome } = fromSteps
  if (records.some(({ status, notDone }) => status === 'failed' && notDone === undefined)) outcome = 'unknown'
  else if (outcome === 'unchanged' && records.some(({ status }) => status === 'done')) outcome = 'applied'
  return { ...fromSteps, outcome, detail, ...(records.some(({ status }) => status !== 'done') && { behind: true }) }
}

/** Adds what the steps on a guest's node have done to it. `own` has no detail if no step writes to the guest itself. */
function addNodeSteps(run: Run, own: HostDeployOutcome, steps: readonly Step[], host: string): HostDeployOutcome {
  const { progress } = run
  const vmid = run.target.hosts[host]?.way.guest?.vmid
  if (vmid === undefined || progress.facts.get(host)?.isUncreated === true) return own
  const nodeSteps = steps.filter((step) => step.restarts?.includes(host) === true || changesGuestConfig(step, vmid))
  const reboots = describeReboots(run, nodeSteps, host)
  const heldBack: string[] = []
  for (const { id } of nodeSteps) {
    const result = progress.stepResults.get(id)
    if (run.apply && (result === undefined || result.kind === 'not-started'))
      heldBack.push(`its change is held back, because step ${id} was not started`)
  }
  const awaited = describeAwaitedReboot(run, nodeSteps, vmid, reboots.length > 0)
  if (awaited !== null) heldBack.push(awaited)
  if (run.apply && nodeSteps.some((step) => keepsOldLease(run, step, host)))
    heldBack.push(
      `its new DHCP lease is held back until "${run.target.guests?.[host]?.tool} reboot ${vmid}" on its node`,
    )
  const postponed = progress.postponedRelocations?.get(host)
  if (postponed !== undefined) heldBack.push(postponed)
  return {
    ...own,
    detail: [own.detail, ...reboots, ...heldBack].filter((text) => text !== '').join('; '),
    ...(reboots.length > 0 && { rebooted: true }),
    ...(heldBack.length > 0 && { heldBack: true }),
  }
}

function keepsOldLease({ progress }: Run, { id, renews = [], restarts = [] }: Step, guest: string): boolean {
  const isApplied = progress.stepResults.get(id)?.kind === 'confirmed' && !progress.rollbackResults.has(id)
  return isApplied && renews.includes(guest) && !restarts.includes(guest)
}

function describeReboots({ progress }: Run, steps: readonly Step[], host: string): readonly string[] {
  const reboots: string[] = []
  for (const { id } of steps) {
    const result = progress.stepResults.get(id)
    if (result === undefined || result.kind === 'not-started' || result.rebooted?.includes(host) !== true) continue
    const isUndone = result.kind === 'undone' || progress.rollbackResults.has(id)
    reboots.push(`rebooted by step ${id}${isUndone ? ', and by its rollback' : ''}`)
  }
  if (progress.restartedDependants?.has(host) === true)
    reboots.push('shut down and started again for the restart of its storage server')
  return reboots
}

/** The last step that stays confirmed says what is pending. Without one, the inspection before the run does. */
function describeAwaitedReboot(run: Run, steps: readonly Step[], vmid: number, wasRebooted: boolean): string | null {
  const { facts, stepResults, rollbackResults } = run.progress
  let changes: HostFacts['pendingGuestChanges']
  for (const { id } of steps) {
    const result = stepResults.get(id)
    if (result?.kind === 'confirmed' && !rollbackResults.has(id)) changes = result.pendingGuestChanges ?? []
  }
  if (!wasRebooted) changes ??= [...facts.values()].flatMap((fact) => fact.pendingGuestChanges ?? [])
  const pending = changes?.find((change) => change.vmid === vmid)
  if (pending === undefined) return null
  const keys = pending.keys.replaceAll(' ', ', ')
  return `the change to ${keys} is held back until "${pending.tool} reboot ${vmid}" on its node`
}
