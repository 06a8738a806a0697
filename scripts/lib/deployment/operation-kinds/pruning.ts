/** Lets paused backup jobs prune again once their place has been listed, and records the places that jobs leave. */
import { createRunRefusedError } from '../../failure.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { writeFormerJobs } from '../host/client/backup-jobs.ts'
import { isHostSelectedByOnlyOption } from '../host-selection.ts'
import { listPruningJobs } from '../proxmox-cluster/config/backup-loss.ts'
import { readPveConfigFiles } from '../proxmox-cluster/config/config-files.ts'
import { formatFormerJobs } from '../proxmox-cluster/config/former-jobs.ts'
import {
  findLossesToPruning,
  resumeJobs,
  type PruneCheck,
  type PruningPlan,
} from '../proxmox-cluster/config/prune-check.ts'
import type { DeployOperation, OperationKind, PlanInput } from '../run/operation-kind.ts'
import { reportDeploymentWarningsOnce } from '../run/report-warnings.ts'
import { describePausedPruning } from '../state/paused-jobs.ts'

export const pruning: OperationKind = {
  plan: (input) =>
    (input.state?.pruning ?? []).flatMap((plan) => [
      ...(plan.leaving.length === 0 ? [] : [recordLeavingJobs(plan)]),
      ...plan.checks.flatMap((check) => resumePausedJobs(input, plan, check)),
    ]),
  planCleanup: ({ state }) => (state.pruning ?? []).filter(({ leaving }) => leaving.length > 0).map(undoPause),
}

function recordLeavingJobs({ node, formerJobs, leaving }: PruningPlan): DeployOperation {
  return {
    kind: 'record-backup-jobs',
    subject: node,
    title: 'record what the backup jobs have pruned so far',
    done: 'recorded what the backup jobs have pruned so far',
    hosts: [],
    when: 'before-rollout',
    isRoutine: true,
    duration: typicalTime('bookkeeping'),
    run: ({ run }) => writeFormerJobs(run.session, node, formatFormerJobs(formerJobs, leaving)),
  }
}

/** A later step may bring the storage online, so a job that this run pauses gets another chance at its end. */
function resumePausedJobs(
  { run: planned, hasWork }: PlanInput,
  { node, nodes }: PruningPlan,
  check: PruneCheck,
): readonly DeployOperation[] {
  const { newJobs, pausedJobs, needsListing, error } = check
  const jobs = [...new Set([...pausedJobs, ...newJobs])]
  const isSelected = nodes.some((host) => isHostSelectedByOnlyOption(planned, host))
  const isDue = jobs.length > 0 && isSelected && (hasWork || !needsListing)
  if (error !== undefined && !(isDue && planned.apply)) warnAboutPause(planned, jobs, check, error)
  if (!isDue) return []
  const resumption: DeployOperation = {
    kind: 'resume-pruning',
    subject: `${check.id} on ${node}`,
    title: 'let the backup jobs prune again, if the backups can be listed',
    done: 'let the backup jobs prune again',
    hosts: [],
    when: 'after-rollout',
    queue: 'backup jobs',
    isRoutine: pausedJobs.length === 0,
    isOptional: true,
    ...(needsListing && { unchecked: 'the backups that the jobs would prune, which cannot be listed yet' }),
    duration: typicalTime('bookkeeping'),
    async run({ run }) {
      const live = listPruningJobs(await readPveConfigFiles(run.session, node))
      const paused = live.filter(({ id, pausedAt }) => pausedAt !== null && jobs.includes(id)).map(({ id }) => id)
      if (paused.length === 0) return 'nothing-to-do'
      const losses = await findLossesToPruning(run.session, check, run.clock.now())
      if (typeof losses === 'string') {
        warnAboutPause(run, paused, check, losses)
        return 'nothing-to-do'
      }
      if (losses.length > 0)
        throw createRunRefusedError(
          'cluster-config-unsafe',
          `pruning stays paused, because ${losses.map(({ what }) => what).join('; ')}`,
          node,
          `${[...new Set(losses.map(({ fix }) => fix))].join('; ')}; then deploy again. To prune anyway, add --accept-loss ${losses.map(({ accept }) => accept).join(' ')}`,
        )
      await resumeJobs(run.session, node, ({ id }) => paused.includes(id))
      return {}
    },
  }
  return [resumption]
}

function warnAboutPause(run: PlanInput['run'], jobs: readonly string[], { id }: PruneCheck, error: string): void {
  const next = 'bring the storage online or correct it, and deploy again'
  reportDeploymentWarningsOnce(
    run,
    jobs.map((job) => `${describePausedPruning({ job, storage: id })}: ${error}; ${next}`),
  )
}

/** A rollback takes a job back to its place, but leaves the pause that a step has added. */
function undoPause({ node, leaving }: PruningPlan): DeployOperation {
  return {
    kind: 'undo-pause',
    subject: node,
    title: 'let the backup jobs prune as before',
    done: 'let the backup jobs prune as before',
    hosts: [],
    when: 'after-rollback',
    isRoutine: true,
    duration: typicalTime('bookkeeping'),
    async run({ run }) {
      const hasChanged = await resumeJobs(run.session, node, (job) =>
        leaving.some(({ id, place }) => id === job.id && place === job.place),
      )
      return hasChanged ? {} : 'nothing-to-do'
    },
  }
}
