/** A guest cannot finish a rollback while one of its services needs the old address. It can once its NIC has been rolled back too. */
import { jointsOf } from '../../../rollout/steps/joint.ts'
import type { Step } from '../../../rollout/rollout.ts'
import type { Course } from '../../step/course.ts'
import { revertHost, type Reverted } from '../../step/take-back.ts'
import { failedBy, withOthers, type Failed } from '../exit-code.ts'
import type { Run } from '../run.ts'

/** Whether the host's rollback is stuck, and the host is a guest that lost an address in one of the `confirmed` steps. */
export function waitsForOldAddress(confirmed: readonly Step[], host: string, { stuck }: Reverted): boolean {
  const changes = confirmed.flatMap(({ readdresses = [] }) => readdresses)
  return stuck !== undefined && changes.some(({ guest, loses }) => guest === host && loses.length > 0)
}

/** Tries those rollbacks again, and notes the results in the run's progress. Returns the failure as it is then. */
export async function finishRollbacks(
  run: Run,
  course: Course,
  confirmed: readonly Step[],
  failed: Failed,
): Promise<Failed> {
  const { ends } = run.progress
  let hasRetried = false
  const steps = course.rollout.waves.flatMap(jointsOf)
  for (const { id, ids } of steps) {
    const end = ends.get(id)
    if (end?.kind !== 'undone') continue
    const hosts = { ...end.hosts }
    for (const [host, reverted] of Object.entries(hosts)) {
      if (!waitsForOldAddress(confirmed, host, reverted)) continue
      hosts[host] = await revertHost(run, { host, generation: reverted.stuck ?? '' }, run.clock.now())
      hasRetried = true
    }
    for (const each of ids) ends.set(each, { ...end, hosts })
  }
  const step = steps.find(({ id }) => id === failed.step)
  const end = ends.get(step?.id ?? 0)
  if (!hasRetried || step === undefined || end === undefined) return failed
  return withOthers(failedBy(step, end), course, run.progress)
}
