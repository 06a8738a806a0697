/** Waits for hosts that a killed run has cut off, because the next run may start only seconds after the kill. */
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { FailureError, nothingChangedMessage } from '../../failure.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { maxUnreachableSeconds, hasRunInProgress, createRenewalDetector } from '../../hosts/lease/wait-for-lease.ts'
import type { DeploymentRun } from '../run.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'

const pollMs = 5000

/**
 * Repeats `inspect` while a host is unreachable, if the other hosts show that a run may have been killed in the middle
 * of a step. That step may be rebooting the host, or may have cut it off until the rollback.
 */
export async function inspectAfterKilledRun(run: DeploymentRun, inspect: () => Promise<LabFacts>): Promise<LabFacts> {
  const { clock, progress, session } = run
  const isRenewed = createRenewalDetector(clock)
  let deadline: number | undefined
  for (;;) {
    const askedAt = clock.now()
    try {
      return await inspect()
    } catch (error) {
      const facts = [...progress.facts.values()]
      const isUnreachable = error instanceof FailureError && error.failure.code === 'host-unreachable'
      if (run.apply && isUnreachable && deadline === undefined && facts.some(hasRunInProgress)) {
        const seconds = maxUnreachableSeconds * timeoutFactor(session)
        deadline = clock.now() + seconds * 1000
        run.report({
          kind: 'waiting',
          detail: `an earlier run is unfinished; waiting up to ${seconds} s for all hosts to answer`,
        })
      }
      const isHolderAlive = facts.some(
        ({ host, lease }) => lease !== null && isRenewed(host, lease.leftSeconds, askedAt),
      )
      if (!isUnreachable || isHolderAlive || clock.now() >= (deadline ?? -Infinity)) throw error
    }
    refuseIfStopped(run, 'inspection', nothingChangedMessage)
    await clock.sleep(pollMs)
  }
}
