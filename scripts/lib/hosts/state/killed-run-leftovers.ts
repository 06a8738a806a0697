/** Describes what a killed run has left on the hosts, for the commands that do not finish it. */
import type { HostConfigGeneration, HostFacts } from './facts.ts'

export function describeKilledRunLeftovers(facts: readonly HostFacts[]): readonly string[] {
  const steps = facts.flatMap(({ host, generations, rearm }) => [
    ...(rearm === undefined ? [] : [`${host}: HA is disarmed, and this node will rearm it in ${rearm.leftSeconds} s`]),
    ...generations
      .filter(({ state }) => state !== 'done' && state !== 'reverted')
      .map(
        ({ name, state, rollbackFailure }) =>
          `${host}: generation ${name} is ${state}${formatRollbackProblem(rollbackFailure)}`,
      ),
  ])
  return [...steps, ...describeInterruptedClusterJoins(facts)]
}

function formatRollbackProblem(rollbackFailure: HostConfigGeneration['rollbackFailure']): string {
  if (rollbackFailure === undefined) return ''
  return `, but the rollback is stuck: ${rollbackFailure.what}${rollbackFailure.willRetry ? '' : '; it will not be retried automatically'}`
}

/** Describes each "pvecm create" or "pvecm add" that a killed run left unfinished. */
function describeInterruptedClusterJoins(facts: readonly HostFacts[]): readonly string[] {
  return facts.flatMap(({ host, pve }) =>
    pve === null || pve.pvecmStatus === 'none'
      ? []
      : [`${host}: an earlier run was creating or joining a cluster (${pve.pvecmStatus})`],
  )
}
