/** Whether a step may begin: all its groups are healthy, and none of them, a quorum least of all, would fall below its minimum. */
import { FailureError, type Failure } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { allOf } from '../all-of.ts'
import { readOnlyOn } from '../cluster/read-only.ts'
import { diagnosis, type Diagnosis } from '../groups/diagnosis.ts'
import { belowMinimum, healthOf, whyUnhealthy, type GroupHealth, type GroupView } from '../groups/groups.ts'
import type { Job } from './job.ts'
import type { Tools } from './tools.ts'

/** A group is not healthy, and no step begins. */
export class UnhealthyError extends FailureError {
  /** Everything that is not well, one per probe and group. */
  readonly faults: readonly string[]

  constructor({ text, faults }: Diagnosis) {
    super(
      refused('group-unhealthy', `it is not safe to begin: ${text}`, 'get the group healthy first, and deploy again'),
      4,
    )
    this.faults = faults
  }
}

/** Asks every member, now. Throws a FailureError where the step may not begin. */
export async function passGate(tools: Tools, job: Job): Promise<void> {
  const answers = await healthyAnswers(tools, job)
  await refuseReadOnly(tools, job)
  const below = answers.flatMap(([view, health]) => belowLost(view, health, job) ?? [])
  if (below.length > 0)
    throw stop('group-below-minimum', below.join('; '), 'bring what is missing back first, and deploy again')
}

type Answers = readonly (readonly [GroupView, GroupHealth])[]

/** Between two looks at what pauses. Milliseconds. */
const againMs = 1000

/** What the groups say at a moment when all are healthy; else throws an UnhealthyError. Only what may pause, such as one of two links, is waited for. */
export async function healthyAnswers(
  { session, clock, report }: Tools,
  { gate, lost }: Pick<Job, 'gate' | 'lost'>,
): Promise<Answers> {
  let since: number | null = null
  for (;;) {
    const answers = await allOf(gate, async (view) => [view, await healthOf(view, session, lost)] as const)
    const amiss = diagnosis([], answers, lost)
    if (amiss === null) return answers
    const unwell = answers.filter(([view, health]) => whyUnhealthy(view, health, lost) !== null)
    const seconds = unwell.length === 0 ? 0 : Math.min(...unwell.map(([, health]) => health.pausesSeconds ?? 0))
    if (seconds === 0 || (since !== null && clock.now() >= since + seconds * 1000)) throw new UnhealthyError(amiss)
    if (since === null) report({ kind: 'waiting', detail: `up to ${seconds} s for this to pass: ${amiss.text}` })
    since ??= clock.now()
    await clock.sleep(againMs)
  }
}

async function refuseReadOnly(tools: Tools, { nodes }: Job): Promise<void> {
  const faults = await readOnlyOn(tools, nodes)
  if (faults.size === 0) return
  const names = [...faults.keys()]
  const next = `on ${names.join(', ')}: see with "pvecm status" and "systemctl status pve-cluster corosync" what is missing, and deploy again; --without ${names.join(' ')} goes on with the others, where that is safe`
  const whys = [...faults].map(([node, why]) => `${node} takes no change in /etc/pve: ${why}`)
  throw stop('pmxcfs-unavailable', `it is not safe to begin: ${whys.join('; ')}`, next)
}

/** Where somebody is missing, the planner's numbers are made again on what is there. */
function belowLost(view: GroupView, health: GroupHealth, { lost, step }: Job): string | null {
  const accepted = step.groups.some(({ group, during, needs }) => group === view.group.id && during < needs)
  if (accepted || (lost.size === 0 && step.missing.length === 0)) return null
  return belowMinimum(view, health, step.interrupts)
}

function stop(code: FailureCode, what: string, next: string): FailureError {
  return new FailureError(refused(code, what, next), 4)
}

function refused(code: FailureCode, what: string, next: string): Failure {
  return { code, what, where: 'gate', now: 'the step was not begun', next }
}
