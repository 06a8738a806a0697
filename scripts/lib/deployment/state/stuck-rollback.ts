/**
 * Messages for a failed rollback: the host's state, whether it retries automatically, and what an administrator can do.
 */
import type { StuckRollback } from '../host/client/generation.ts'

/** For example "pve3 tries again every 10 s". */
export function describeRollbackRetries(host: string, { retrySeconds }: StuckRollback): string {
  if (retrySeconds === 0) return `${host} does not try it again by itself`
  return `${host} tries again every ${retrySeconds < 120 ? `${retrySeconds} s` : `${retrySeconds / 60} min`}`
}

export function describeStuckHost({ on }: StuckRollback): string {
  if (on === 'state') return 'its files and units are as before, but its running state is not'
  return on === 'units'
    ? 'all its files are as before, and all other units run with them'
    : 'not all of its files are as before'
}

export function stuckRollbackRemedy(host: string, { on }: StuckRollback): string {
  if (on === 'state')
    return `on ${host}: fix each difference as named, or reboot it, or accept them all with "rm -r /run/quorate-state"; then run again`
  return on === 'units'
    ? `on ${host}: run that command, and fix what it complains of until it succeeds; then run again. A restart of ${host} ends it too: it starts with the files as before`
    : `see on ${host} what keeps these files from being written (no quorum makes /etc/pve read-only), then run again`
}
