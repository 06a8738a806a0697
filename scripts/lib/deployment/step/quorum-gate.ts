/** Whether a step may begin: all its groups are healthy, and none of them, a quorum least of all, would fall below its minimum. */
import { FailureError, type Failure } from '../../failure.ts'
import { allOf } from '../all-of.ts'
import { readOnlyOn } from '../cluster/read-only.ts'
import { diagnosis, type Diagnosis } from '../groups/diagnosis.ts'
import { belowMinimum, healthOf, whyUnhealthy, type GroupHealth, type GroupView } from '../groups/groups.ts'
import type { Job } from './job.ts'
import { settledOrNot } from './soak.ts'
import type { Tools } from './tools.ts'

/** A group is not healthy, and no step begins. */
export class UnhealthyError extends FailureError {
  /** Everything that is not well, one per probe and group. */
  readonly faults: readonly string[]

  constructor({ text, faults }: Diagnosis) {
    super(refused(`it is not safe to begin: ${text}`, 'get the group healthy first, and deploy again'), 4)
    this.faults = faults
  }
}

/** Asks every member, now. Throws a FailureError where the step may not begin. */
export async function passGate(tools: Tools, job: Job): Promise<void> {
  const answers = await healthyAnswers(tools, job)
  await refuseReadOnly(tools, job)
  const below = answers.flatMap(([view, health]) => belowLost(view, health, job) ?? [])
  if (below.length > 0) throw stop(below.join('; '), 'bring what is missing back first, and deploy again')
}

type Answers = readonly (readonly [GroupView, GroupHealth])[]

/**
 * What the groups say, all of them healthy; else throws an UnhealthyError. Where nothing is amiss but what may pause, such as one of two links, it has
 * that long to come back, and then has to stay for a whole soak.
 */
export async function healthyAnswers(
  { session, clock, report }: Tools,
  { gate, lost }: Pick<Job, 'gate' | 'lost'>,
): Promise<Answers> {
  const ask = () => allOf(gate, async (view) => [view, await healthOf(view, session, lost)] as const)
  const first = await ask()
  const amiss = diagnosis([], first, lost)
  if (amiss === null) return first
  const unwell = first.filter(([view, health]) => whyUnhealthy(view, health, lost) !== null)
  const seconds = unwell.length === 0 ? 0 : Math.min(...unwell.map(([, health]) => health.pausesSeconds ?? 0))
  if (seconds === 0) throw new UnhealthyError(amiss)
  report({ kind: 'waiting', detail: `up to ${seconds} s for this to pass: ${amiss.text}` })
  const unsteady = await settledOrNot({ session, clock }, { groups: gate, lost, until: clock.now() + seconds * 1000 })
  const last = await ask()
  const found = diagnosis([], last, lost) ?? (unsteady === null ? null : { text: unsteady, faults: [unsteady] })
  if (found !== null) throw new UnhealthyError(found)
  return last
}

async function refuseReadOnly(tools: Tools, { nodes }: Job): Promise<void> {
  const faults = await readOnlyOn(tools, nodes)
  if (faults.size === 0) return
  const names = [...faults.keys()]
  const next = `on ${names.join(', ')}: see with "pvecm status" and "systemctl status pve-cluster corosync" what is missing, and deploy again; --without ${names.join(' ')} goes on with the others, where that is safe`
  const whys = [...faults].map(([node, why]) => `${node} takes no change in /etc/pve: ${why}`)
  throw stop(`it is not safe to begin: ${whys.join('; ')}`, next)
}

/** Where somebody is missing, the planner's numbers are made again on what is there. */
function belowLost(view: GroupView, health: GroupHealth, { lost, step }: Job): string | null {
  const accepted = step.groups.some(({ group, during, needs }) => group === view.group.id && during < needs)
  if (accepted || (lost.size === 0 && step.missing.length === 0)) return null
  return belowMinimum(view, health, step.interrupts)
}

function stop(what: string, next: string): FailureError {
  return new FailureError(refused(what, next), 4)
}

function refused(what: string, next: string): Failure {
  return { what, where: 'gate', now: 'the step was not begun', next }
}
