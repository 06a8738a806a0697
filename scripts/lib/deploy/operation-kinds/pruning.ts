/** Pauses the pruning of backup jobs that move to another place, and resumes it once that place has been listed. */
import { refused } from '../../failure.ts'
import { replaceJobsFile, writeFormerJobs } from '../../hosts/client/proxmox-config.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { listPruningJobs, type PruningJob } from '../../proxmox/cluster/config/backup-loss.ts'
import { readPveConfigFiles } from '../../proxmox/cluster/config/config-files.ts'
import {
  formatFormerJobs,
  findLossesToPruning,
  findStorageWriter,
  pauseNewJobs,
  resumeJobs,
  type PruneCheck,
  type PruningPlan,
} from '../../proxmox/cluster/config/prune-check.ts'
import type { DeployOperation, OperationKind, PlanInput } from '../../engine/operation-kind.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import { describePausedPruning } from '../../proxmox/cluster/config/backup-coverage.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { defineBookkeeping } from './define.ts'
import { adviseOnPveConfigProblems } from '../../proxmox/cluster/config/config-advice.ts'

export const pruning: OperationKind = {
  plan: (input) =>
    (input.state?.pruning ?? []).flatMap((plan) => [
      ...pauseMovingJobs(input, plan),
      ...plan.checks.flatMap((check) => resumePausedJobs(input, plan, check)),
    ]),
  planCleanup: ({ state }) => (state.pruning ?? []).filter(({ leaving }) => leaving.length > 0).map(undoPause),
}

/** A change of storage.cfg alone moves a job, so it is not enough that a step writes jobs.cfg with the pause. */
function pauseMovingJobs({ state: planned }: PlanInput, plan: PruningPlan): readonly DeployOperation[] {
  const { node, formerJobs, leaving, uncovered, checks } = plan
  const records = [...leaving, ...uncovered]
  const movesPausedJob = checks.some(({ newJobs, pausedJobs }) => newJobs.some((id) => pausedJobs.includes(id)))
  const isMoving = leaving.length > 0 || movesPausedJob
  if (!isMoving && records.length === 0) return []
  const steps = planned?.rollout.waves.flat().filter(({ writes }) => findStorageWriter(plan, writes) !== undefined)
  const pause = defineBookkeeping('pause-pruning', node, {
    title: isMoving ? 'pause the pruning of the backup jobs that move' : 'record which guests leave a backup job',
    done: isMoving ? 'paused the pruning of the backup jobs that move' : 'recorded which guests leave a backup job',
    when: 'before-step',
    steps: (steps ?? []).map(({ id }) => id),
    async run({ run: { session }, state }) {
      if (records.length > 0) await writeFormerJobs(session, node, formatFormerJobs(formerJobs, records))
      if (!isMoving) return {}

      const { 'jobs.cfg': jobs } = await readPveConfigFiles(session, node)
      const paused = pauseNewJobs(jobs, plan, state.deployedAt)
      if (paused !== jobs) await replaceJobsFile(session, node, jobs, paused)
      return paused === jobs && records.length === 0 ? 'nothing-to-do' : {}
    },
  })
  return [pause]
}

/** Waits for the end of the run, because a later step may bring the storage online. */
function resumePausedJobs(input: PlanInput, { node, nodes }: PruningPlan, check: PruneCheck): DeployOperation[] {
  const { run: planned, hasWork } = input
  const { newJobs, pausedJobs, needsListing, error } = check
  const jobs = unique([...pausedJobs, ...newJobs])
  const isSelected = nodes.some((host) => isSelectedByOnly(planned, host))
  const isDue = jobs.length > 0 && isSelected && (hasWork || !needsListing)
  if (error !== undefined && !(isDue && planned.apply)) warnAboutPause(planned, jobs, check, error)
  if (!isDue) return []
  const resumption = defineBookkeeping('resume-pruning', `${check.id} on ${node}`, {
    title: 'let the backup jobs prune again, if the backups can be listed',
    done: 'let the backup jobs prune again',
    when: 'after-rollout',
    queue: 'backup jobs',
    isRoutine: pausedJobs.length === 0,
    isOptional: true,
    ...(needsListing && { unchecked: 'the backups that the jobs would prune, which cannot be listed yet' }),
    async run({ run }) {
      const live = listPruningJobs(await readPveConfigFiles(run.session, node))
      const paused = live.filter(({ id, pausedAt }) => pausedAt !== null && jobs.includes(id)).map(({ id }) => id)
      if (paused.length === 0) return 'nothing-to-do'
      // The job may have run since this deployment paused it.
      const changes = check.changes.map((each) => ({
        ...each,
        pausedAt: each.pausedAt ?? live.find(({ id }) => id === each.job)?.pausedAt ?? undefined,
      }))
      const losses = await findLossesToPruning(run.session, { ...check, changes }, run.clock.now())
      if (typeof losses === 'string') {
        warnAboutPause(run, paused, check, losses)
        return 'nothing-to-do'
      }
      if (losses.length > 0)
        throw refused('cluster-config-unsafe', node, {
          what: `pruning stays paused, because ${losses.map(({ what }) => what).join('; ')}`,
          next: adviseOnPveConfigProblems(losses),
        })
      await resumeJobs(run.session, node, ({ id }) => paused.includes(id))
    },
  })
  return [resumption]
}

function warnAboutPause(run: PlanInput['run'], jobs: readonly string[], { id }: PruneCheck, error: string): void {
  const next = 'bring the storage online or correct it, and deploy again'
  const warnings = jobs.map((job) => `${describePausedPruning({ job, storage: id })}: ${error}; ${next}`)
  reportWarningsOnce(run, warnings)
}

/** A rollback takes a job back to its place, but does not end its pause. */
function undoPause({ node, leaving }: PruningPlan): DeployOperation {
  const isBack = (job: PruningJob) => leaving.some(({ id, place }) => id === job.id && place === job.place)
  return defineBookkeeping('undo-pause', node, {
    title: 'let the backup jobs prune as before',
    done: 'let the backup jobs prune as before',
    when: 'after-rollback',
    run: async ({ run }) => ((await resumeJobs(run.session, node, isBack)) ? {} : 'nothing-to-do'),
  })
}
