/** Refuses risks that the lab introduces for the first time and that the hosts are not ready for. */
import type { Rendering } from '../../../bundle/rendering.ts'
import { listRisks } from '../../../bundle/risks.ts'
import { FailureError, type Failure } from '../../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { describeProbeFailure, type CommandResult } from '../../host/probe-failure.ts'
import { runBatchedCommands } from '../../host/probe.ts'
import type { DeploymentRun } from '../run.ts'

/**
 * `before` is what is deployed on the hosts. Throws a FailureError for a risk that is new, not accepted, and whose
 * probe fails on any host.
 */
export async function refuseUnacceptedRisks(
  { session, acceptOutage, without }: DeploymentRun,
  before: Rendering,
  target: Rendering,
): Promise<void> {
  const accepted = new Set([...acceptOutage, ...listRisks(before).map(({ id }) => id)])
  const newRisks = listRisks(target).filter(({ id, host }) => !accepted.has(id) && !without.includes(host))
  await mapConcurrently(newRisks, async ({ id, host, what, unless }) => {
    const [answer] = await runBatchedCommands(host, session, [unless.run])
    const why = describeProbeFailure(unless, answer as CommandResult, 'the check')
    if (why === null) return
    const failure: Failure = {
      code: 'risk-not-accepted',
      what: `${what}; ${host} could not confirm that ${why}`,
      where: host,
      now: 'no step was started',
      next: `deploy this once ${unless.title}, or accept the risk with --accept-outage ${id}`,
    }
    throw new FailureError(failure, 4)
  })
}
