/** What a host says of a revert that did not succeed, in words: what failed by name, what goes on by itself, and what a person can do. */
import { text, type Fields } from '../host/host-side.ts'

export interface Stuck {
  /** Files, units with what their commands said, or running state with the command that restores it. */
  readonly what: string
  /** units: all files are as before, and all other units were told. state: files and units are as before. */
  readonly are: 'files' | 'units' | 'state'
  /** Seconds between two tries of the host's own; 0: it does not try again. */
  readonly pause: number
}

/** Null where nothing is in the way. */
export function stuckIn(records: readonly Fields[]): Stuck | null {
  const found = records.find(([kind]) => kind === 'stuck')
  if (found === undefined) return null
  const [, what, are, pause] = found
  return {
    what: text(what).trim(),
    are: are === 'units' || are === 'state' ? are : 'files',
    pause: Number(pause ?? 10),
  }
}

/** "pve3 tries again every 10 s". */
export function triesText(host: string, { pause }: Stuck): string {
  if (pause === 0) return `${host} does not try it again by itself`
  return `${host} tries again every ${pause < 120 ? `${pause} s` : `${pause / 60} min`}`
}

/** How the host stands. */
export function standsText({ are }: Stuck): string {
  if (are === 'state') return 'its files and units are as before, but its running state is not'
  return are === 'units'
    ? 'all its files are as before, and all other units run with them'
    : 'not all of its files are as before'
}

export function remedyFor(host: string, { are }: Stuck): string {
  if (are === 'state')
    return `on ${host}: fix each difference as named, or reboot it, or accept them all with "rm -r /run/quorate-state"; then run again`
  return are === 'units'
    ? `on ${host}: run that command, and fix what it complains of until it succeeds; then run again. A restart of ${host} ends it too: it starts with the files as before`
    : `see on ${host} what keeps these files from being written (no quorum makes /etc/pve read-only), then run again`
}
