/** Asks hosts about the tasks of their parts. See `PartTask`. */
import type { PartTask } from '../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../bundle/rendering.ts'
import { asFailure } from '../failure.ts'
import { runReadOnlyHostCommand } from './client/commands.ts'
import type { CommandResult } from './probe-failure.ts'
import type { Session } from './session.ts'
import type { CommandFilter } from './state/undeployed-commands.ts'
import { truncateOutput } from './truncate-output.ts'
import { mapConcurrently } from '../map-concurrently.ts'

export interface PartTaskStatus {
  readonly host: string
  readonly part: string
  readonly task: PartTask
  readonly isDone: boolean
  /** What the host reports as wrong. A task that is done may have a problem too. */
  readonly problem: string | null
}

const statusSeconds = 30

/** A host that does not answer counts as not done. Hosts without tasks are not contacted. */
export async function queryPartTasks(
  session: Session,
  bundles: readonly HostConfigBundle[],
  mayRun: CommandFilter = () => true,
): Promise<readonly PartTaskStatus[]> {
  const byHost = await mapConcurrently(bundles, async ({ host, parts }) => {
    const statuses: PartTaskStatus[] = []
    for (const { id, task } of parts) {
      if (task === undefined || !mayRun(host, id, task.status)) continue
      const result = await runReadOnlyHostCommand(session, host, task.status, statusSeconds).catch(toFailedResult)
      const isDone = result.exit === 0
      const problem = isDone && result.stdout.trim() === '' ? null : describeTaskResult(result)
      statuses.push({ host, part: id, task, isDone, problem })
    }
    return statuses
  })
  return byHost.flat()
}

/** Returns the last line that a task's command printed. */
export function describeTaskResult({ exit, stdout, stderr }: CommandResult): string {
  const line = (stdout.trim() || stderr.trim()).split('\n').at(-1) ?? ''
  return line === '' ? `exit ${exit}` : truncateOutput(line, 1200)
}

/** Turns a lost connection into a failed command, so that the other hosts still get their turn. */
export function toFailedResult(error: unknown): CommandResult {
  return { exit: 255, stdout: asFailure(error).failure.what, stderr: '' }
}
