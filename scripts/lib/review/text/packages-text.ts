/** Formats the packages that hosts are missing, and those that a run installed, for a terminal. */
import type { HostPackageInstallOutcome } from '../../engine/outcome.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import { inflect } from '../../../../renderers/shared/words.ts'

/** Returns a blank line, a heading and one line per host. Empty if there are none. */
export function formatPackageInstallOutcomes(outcomes: readonly HostPackageInstallOutcome[], apply: boolean): string {
  if (outcomes.length === 0) return ''
  const width = Math.max(...outcomes.map(({ host }) => host.length))
  return `\npackages:\n${outcomes.map((entry) => `  ${entry.host.padEnd(width)}  ${describeInstallState(entry, apply)}\n`).join('')}`
}

/** For example "missing tinc; --apply installs it before the first step". */
export function describeInstallState({ state, packages, off = [] }: HostPackageInstallOutcome, apply: boolean): string {
  const names = packages.map(escapeInvisibleChars).join(', ')
  if (state === 'lacking' && apply) return `still missing ${names}`
  if (state === 'lacking')
    return `missing ${names}; --apply installs ${inflect(packages, 'it', 'them')} before the first step`
  const units = off.map(escapeInvisibleChars).join(', ')
  const are = inflect(off, 'is', 'are')
  const rest =
    off.length === 0 ? '' : `; ${units} ${are} stopped and disabled, because the lab's configuration is not on the host`
  return `${names === '' ? 'an interrupted installation was completed' : `${names} installed`}${rest}`
}
