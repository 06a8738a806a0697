/** Refuses risks that the lab introduces for the first time and that the hosts are not ready for. */
import type { LabRendering } from '../../bundle/rendering.ts'
import { listServicePartRisks } from '../../bundle/risks.ts'
import { failed } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { DeploymentRun } from '../../engine/run.ts'

/**
 * `before` is what is deployed on the hosts. Throws a FailureError for a risk that is new, not accepted, and whose
 * probe fails on any host.
 */
export async function refuseUnacceptedOutageRisks(
  { session, acceptOutage, without }: Pick<DeploymentRun, 'without' | 'acceptOutage' | 'session'>,
  before: LabRendering,
  target: LabRendering,
): Promise<void> {
  const accepted = new Set([...acceptOutage, ...listServicePartRisks(before).map(({ id }) => id)])
  const newRisks = listServicePartRisks(target).filter(({ id, host }) => !accepted.has(id) && !without.includes(host))
  await mapConcurrently(newRisks, async ({ id, host, what, unless }) => {
    const [answer] = await runBatchedHostCommands(host, session, [unless.run])
    const why = describeProbeFailure(unless, answer as CommandResult, 'the check')
    if (why === null) return
    throw failed('risk-not-accepted', host, {
      what: `${what}; on ${host}, quorate ${why}`,
      now: 'no step was started',
      next: `deploy this once ${unless.title}, or accept the risk with --accept-outage ${id}`,
    })
  })
}
