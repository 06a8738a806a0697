/** Runs the tasks of parts after the last step. See `PartTask`. */
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { failed, type FailureError, type Failure } from '../../failure.ts'
import { groupByKey, unique } from '../../../../renderers/shared/collections.ts'
import { variableTime } from '../../rollout/typical-times.ts'
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import type { CommandResult } from '../../hosts/probe-failure.ts'
import type { LockedContext, OperationKind } from '../../engine/operation-kind.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { findBundleServicePartById } from '../../hosts/state/bundle-lookup.ts'
import { describeTaskResult, queryPartTasks, toFailedResult, type PartTaskStatus } from '../../hosts/task-status.ts'

const exitCodes = { done: 0, failsEverywhere: 3, postponed: 75 }

type TaskAttempt = (status: PartTaskStatus, command: 'run' | 'retry') => Promise<CommandResult>

export const partTasks: OperationKind = {
  /** Without steps, the hosts can say in advance whether a task is due. */
  async plan({ run, state }) {
    const bundles = listBundlesWithTasks(run)
    // A task may need a guest, such as a DNS server. The last deployment of a rebuild runs it.
    if (state === null || bundles.length === 0 || (run.unrestoredVmids ?? []).length > 0) return []
    const hasSteps = state.rollout.waves.length > 0
    const statuses = hasSteps ? [] : await queryPartTasks(run.session, bundles)
    const due = statuses.filter(({ isDone }) => !isDone).map(({ task }) => task)
    if (!run.apply || due.length === 0) reportTaskProblems(run, statuses)
    const tasks = hasSteps ? bundles.flatMap(({ parts }) => parts.flatMap(({ task }) => task ?? [])) : due
    if (tasks.length === 0) return []
    const titles = unique(tasks.map(({ title }) => title)).join(', ')
    return [
      {
        kind: 'tasks',
        subject: 'services',
        title: `run the tasks that are due (${titles})`,
        done: 'ran the tasks that were due',
        hosts: [],
        when: 'after-rollout',
        isOptional: true,
        duration: variableTime('service-task', ...new Set(tasks.map(({ title }) => title))),
        run: (context) => runPartTasks(context, bundles),
      },
    ]
  },
}

async function runPartTasks(
  { run }: LockedContext,
  bundles: readonly HostConfigBundle[],
): Promise<'nothing-to-do' | void> {
  const statuses = await queryPartTasks(run.session, bundles)
  reportTaskProblems(
    run,
    statuses.filter(({ isDone }) => isDone),
  )
  const attempt: TaskAttempt = async ({ host, task }, command) => {
    run.report({ kind: 'waiting', detail: `${host}: ${task.title}` })
    const result = await run.commands.run(host, task[command]).catch(toFailedResult)
    if (result.stdout.trim() !== '') run.report({ kind: 'waiting', detail: `${host}: ${describeTaskResult(result)}` })
    return result
  }
  const failures: Failure[] = []
  const pending = statuses.filter(({ isDone }) => !isDone)
  if (pending.length === 0) return 'nothing-to-do'
  for (const [part, hosts] of groupByKey(pending, (status) => status.part)) {
    const skipped = findSkippedHostsWithoutPart(run, part)
    const failure = skipped.length > 0 ? deferralFailure(hosts, skipped) : await runTaskOnHosts(hosts, attempt)
    if (failure !== null) failures.push(failure)
  }
  const [first] = failures
  if (first !== undefined) throw combineFailures(first, failures)
}

function listBundlesWithTasks(run: Pick<DeploymentRun, 'target' | 'without' | 'only'>): readonly HostConfigBundle[] {
  return Object.values(run.target.hosts).filter(
    ({ host, parts }) =>
      parts.some(({ task }) => task !== undefined) &&
      !run.without.includes(host) &&
      isHostSelectedByOnlyOption(run, host),
  )
}

function reportTaskProblems(
  run: Pick<DeploymentRun, 'progress' | 'report'>,
  statuses: readonly PartTaskStatus[],
): void {
  const warnings = statuses.flatMap(({ host, problem }) => (problem === null ? [] : [`${host}: ${problem}`]))
  reportDeploymentWarningsOnce(run, warnings)
}

/** A task may rely on all hosts of its part, and --only leaves some of them running without it. */
function findSkippedHostsWithoutPart(
  run: Pick<DeploymentRun, 'progress' | 'target' | 'only'>,
  part: string,
): readonly string[] {
  return [...run.progress.facts.values()]
    .filter(({ host }) => !isHostSelectedByOnlyOption(run, host))
    .filter(({ host }) => findBundleServicePartById(run.target.hosts[host], part) !== undefined)
    .filter(({ manifest }) => findBundleServicePartById(manifest ?? undefined, part) === undefined)
    .map(({ host }) => host)
}

async function runTaskOnHosts(hosts: readonly PartTaskStatus[], attempt: TaskAttempt): Promise<Failure | null> {
  const results = new Map<PartTaskStatus, CommandResult>()
  const hasExit = (exit: number) => [...results.values()].some((result) => result.exit === exit)
  for (const status of hosts) {
    if (!hasExit(exitCodes.failsEverywhere)) results.set(status, await attempt(status, 'run'))
  }
  for (const [status, { exit }] of results) {
    if (exit === exitCodes.postponed && hasExit(exitCodes.done) && !hasExit(exitCodes.failsEverywhere))
      results.set(status, await attempt(status, 'retry'))
  }
  const undone = [...results].filter(([, { exit }]) => exit !== exitCodes.done)
  const [first, result] = undone.find(([, { exit }]) => exit !== exitCodes.postponed) ?? undone[0] ?? []
  if (first === undefined || result === undefined) return null
  const unfinished = hosts.filter((status) => results.get(status)?.exit !== exitCodes.done)
  const what = `${first.task.title} failed on ${first.host}: ${describeTaskResult(result)}`
  return taskFailure(unfinished, what, first.task.help)
}

function deferralFailure(hosts: readonly PartTaskStatus[], skipped: readonly string[]): Failure {
  const what = `${hosts[0]?.task.title} has to wait for ${skipped.join(', ')}, which --only skipped`
  return taskFailure(hosts, what, 'deploy again without --only')
}

function taskFailure(unfinished: readonly PartTaskStatus[], what: string, next: string): Failure {
  const where = unfinished.map(({ host, part }) => `${part} on ${host}`).join(', ')
  const now = 'all files are deployed and nothing was rolled back; the services keep running with what they had'
  return { code: 'task-failed', what, where, now, next }
}

function combineFailures(first: Failure, failures: readonly Failure[]): FailureError {
  const join = (field: 'what' | 'where' | 'next') => unique(failures.map((failure) => failure[field])).join('; ')
  return failed(first.code, join('where'), { what: join('what'), now: first.now, next: join('next') })
}
