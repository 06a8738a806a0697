/** Runs the tasks of parts after the last step. See `PartTask`. */
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { failed, type Failure } from '../../failure.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { variableTime } from '../../rollout/typical-times.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import type { CommandResult } from '../../hosts/probe-failure.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { describeTaskResult, queryPartTasks, toFailedResult, type PartTaskStatus } from '../../hosts/task-status.ts'
import { createCommandFilter } from '../../hosts/state/undeployed-commands.ts'
import { defineOperation } from './define.ts'

const exitCodes = { done: 0, failsEverywhere: 3, postponed: 75 }

type TaskFailure = Pick<Failure, 'what' | 'where' | 'next'>

export const partTasks: OperationKind = {
  /** Without steps, the hosts can say in advance whether a task is due. */
  async plan({ run, state }) {
    const bundles = listBundlesWithTasks(run)
    // A task may need a guest, such as a DNS server. The last deployment of a rebuild runs it.
    if (state === null || bundles.length === 0 || (run.unrestoredVmids ?? []).length > 0) return []
    const hasSteps = state.rollout.waves.length > 0
    const mayRun = await createCommandFilter(run, state.facts)
    const statuses = hasSteps ? [] : await queryPartTasks(run.session, bundles, mayRun)
    const due = statuses.filter(({ isDone }) => !isDone).map(({ task }) => task)
    if (!run.apply || due.length === 0) reportTaskProblems(run, statuses)
    const tasks = hasSteps ? bundles.flatMap(({ parts }) => parts.flatMap(({ task }) => task ?? [])) : due
    if (tasks.length === 0) return []
    const titles = unique(tasks.map(({ title }) => title))
    const runTasks = defineOperation('tasks', 'services', {
      title: `run the tasks that are due (${titles.join(', ')})`,
      done: 'ran the tasks that were due',
      when: 'after-rollout',
      isOptional: true,
      duration: variableTime('service-task', ...titles),
      run: (context) => runPartTasks(context.run, bundles),
    })
    return [runTasks]
  },
}

function listBundlesWithTasks(run: DeploymentRun): readonly HostConfigBundle[] {
  const bundles = Object.values(run.target.hosts).filter(({ parts }) => parts.some(({ task }) => task !== undefined))
  return bundles.filter(({ host }) => !isLeftOut(run, host) && isSelectedByOnly(run, host))
}

function reportTaskProblems(run: DeploymentRun, statuses: readonly PartTaskStatus[]): void {
  for (const { host, problem } of statuses) if (problem !== null) reportWarningsOnce(run, [`${host}: ${problem}`])
}

async function runPartTasks(run: DeploymentRun, bundles: readonly HostConfigBundle[]): Promise<'nothing-to-do' | void> {
  const statuses = await queryPartTasks(run.session, bundles)
  const finished = statuses.filter(({ isDone }) => isDone)
  reportTaskProblems(run, finished)
  const pending = statuses.filter(({ isDone }) => !isDone)
  if (pending.length === 0) return 'nothing-to-do'
  const failures: TaskFailure[] = []
  for (const [part, hosts] of Map.groupBy(pending, (status) => status.part)) {
    const failure = findDeferral(run, part, hosts) ?? (await runTaskOnHosts(run, hosts))
    if (failure !== null) failures.push(failure)
  }
  if (failures.length === 0) return
  const join = (field: keyof TaskFailure) => unique(failures.map((failure) => failure[field])).join('; ')
  const now = 'all files are deployed and nothing was rolled back; the services keep running with what they had'
  throw failed('task-failed', join('where'), { what: join('what'), now, next: join('next') })
}

/** A task may rely on all hosts of its part, and --only leaves some of them running without it. */
function findDeferral(run: DeploymentRun, part: string, hosts: readonly PartTaskStatus[]): TaskFailure | null {
  const hasPart = (bundle?: HostConfigBundle | null) => bundle?.parts.some(({ id }) => id === part) === true
  const skipped = [...run.progress.facts.values()].filter(
    ({ host, manifest }) => !isSelectedByOnly(run, host) && hasPart(run.target.hosts[host]) && !hasPart(manifest),
  )
  if (skipped.length === 0) return null
  const what = `${hosts[0]?.task.title} has to wait for ${skipped.map(({ host }) => host).join(', ')}, which --only skipped`
  return { what, where: locateTasks(hosts), next: 'deploy again without --only' }
}

async function runTaskOnHosts(run: DeploymentRun, hosts: readonly PartTaskStatus[]): Promise<TaskFailure | null> {
  const results = new Map<PartTaskStatus, CommandResult>()
  const hasExit = (exit: number) => [...results.values()].some((result) => result.exit === exit)
  const attempt = async (status: PartTaskStatus, command: 'run' | 'retry') => {
    if (hasExit(exitCodes.failsEverywhere)) return
    const { host, task } = status
    run.report({ kind: 'waiting', detail: `${host}: ${task.title}` })
    const result = await run.commands.run(host, task[command]).catch(toFailedResult)
    if (result.stdout.trim() !== '') run.report({ kind: 'waiting', detail: `${host}: ${describeTaskResult(result)}` })
    results.set(status, result)
  }
  for (const status of hosts) await attempt(status, 'run')
  for (const [status, { exit }] of results)
    if (exit === exitCodes.postponed && hasExit(exitCodes.done)) await attempt(status, 'retry')
  const undone = [...results].filter(([, { exit }]) => exit !== exitCodes.done)
  const [first, result] = undone.find(([, { exit }]) => exit !== exitCodes.postponed) ?? undone[0] ?? []
  if (first === undefined || result === undefined) return null
  const unfinished = hosts.filter((status) => results.get(status)?.exit !== exitCodes.done)
  const what = `${first.task.title} failed on ${first.host}: ${describeTaskResult(result)}`
  return { what, where: locateTasks(unfinished), next: first.task.help }
}

function locateTasks(statuses: readonly PartTaskStatus[]): string {
  return statuses.map(({ host, part }) => `${part} on ${host}`).join(', ')
}
