/**
 * Messages for a failed rollback: the host's state, whether it retries automatically, and what an administrator can do.
 */
import type { StuckRollback } from '../client/generation.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import type { HostFacts } from './facts.ts'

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
  return failedPart === 'units'
    ? 'all its files are restored, and all other units are running with them'
    : 'not all of its files are restored'
}

export function stuckRollbackRemedy(host: string, { failedPart, problem }: StuckRollback): string {
  if (failedPart === 'unfinished')
    return `wait until "quorate status" no longer shows the rollback on ${host}, then run again; ${ifOnlyTooSlow}`
  if (failedPart === 'state')
    return `as root on ${host}: fix each listed difference, reboot the host, or accept all differences with "rm -r /run/quorate-state"; then run again`
  return failedPart === 'units'
    ? `on ${host}: run that command and fix its errors until it succeeds; then run again`
    : `find out why these files cannot be written on ${host}${problem.includes('/etc/pve') ? ' (/etc/pve is read-only without quorum)' : ''}, then run again`
}
