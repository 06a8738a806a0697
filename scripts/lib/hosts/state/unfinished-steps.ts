/** Describes what a killed run or a failed rollback has left on the hosts, and what an administrator can do. */
import type { StuckRollback } from '../client/generation.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import type { HostConfigGeneration, HostFacts } from './facts.ts'

/** For the commands that do not finish a killed run. */
export function describeKilledRunLeftovers(facts: readonly HostFacts[]): readonly string[] {
  const steps: string[] = []
  const joins: string[] = []
  for (const { host, generations, rearm, pve } of facts) {
    if (rearm !== undefined)
      steps.push(`${host}: HA is disarmed, and this node will rearm it in ${rearm.leftSeconds} s`)
    for (const { name, state, rollbackFailure } of generations) {
      if (state === 'done' || state === 'reverted') continue
      steps.push(`${host}: generation ${name} is ${state}${formatRollbackProblem(rollbackFailure)}`)
    }
    if (pve !== null && pve.pvecmStatus !== 'none')
      joins.push(`${host}: an earlier run was creating or joining a cluster (${pve.pvecmStatus})`)
  }
  return [...steps, ...joins]
}

function formatRollbackProblem(rollbackFailure: HostConfigGeneration['rollbackFailure']): string {
  if (rollbackFailure === undefined) return ''
  return `, but the rollback is stuck: ${rollbackFailure.what}${rollbackFailure.willRetry ? '' : '; it will not be retried automatically'}`
}

/** For example "pve3 tries again every 10 s". */
export function describeRollbackRetries(host: string, { failedPart, retrySeconds }: StuckRollback): string {
  if (failedPart === 'unfinished') return `${host} continues on its own`
  if (retrySeconds === 0) return `${host} does not retry automatically`
  return `${host} retries every ${retrySeconds < 120 ? `${retrySeconds} s` : `${retrySeconds / 60} min`}`
}

/** What the last attempt of each unfinished rollback on the host could not restore. Null if there is no such rollback. */
export function findStuckRollbackProblem({ generations }: Pick<HostFacts, 'generations'>): string | null {
  const problems = generations.flatMap(({ rollbackFailure }) => rollbackFailure?.what ?? [])
  return problems.length === 0 ? null : problems.join('; ')
}

export function describeHostWithStuckRollback({ failedPart }: StuckRollback): string {
  if (failedPart === 'unfinished') return 'its rollback has not finished yet'
  if (failedPart === 'state') return 'its files and units are restored, but its runtime state is not'
  if (failedPart === 'units') return 'all its files are restored, and all other units are running with them'
  return 'not all of its files are restored'
}

export function stuckRollbackRemedy(host: string, { failedPart, problem }: StuckRollback): string {
  if (failedPart === 'unfinished')
    return `wait until "quorate status" no longer shows the rollback on ${host}, then run again; ${ifOnlyTooSlow}`
  if (failedPart === 'state')
    return `as root on ${host}: fix each listed difference, reboot the host, or accept all differences with "rm -r /run/quorate-state"; then run again`
  if (failedPart === 'units') return `on ${host}: run that command and fix its errors until it succeeds; then run again`
  return `find out why these files cannot be written on ${host}${problem.includes('/etc/pve') ? ' (/etc/pve is read-only without quorum)' : ''}, then run again`
}
