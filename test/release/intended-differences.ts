/**
 * The intended differences from an earlier commit, each with its reason. `where` must match the heading above a
 * difference, and `lines` each changed line. An entry must name its lines, because a wider pattern also hides faults:
 *
 *   { reason: 'The help names the unit.', where: /^help: deploy --help/, lines: /^[-+] +--timeout/ }
 */
import type { IntendedDifference } from './differences.ts'

/** After a release, set this to its commit and empty the lists. */
export const lastRelease = '054aba69'

/** The release would refuse a whole lab for one of these keys, so they are removed from the labs of test/settings. */
export const newLabKeys: readonly RegExp[] = []

/** The release's own harness runs its histories, and lacks these commands. */
export const newHistoryCommands: readonly string[] = []

/** quorate's own programs that this version replaces in the histories' lab, after the release has deployed it. */
export const replacedPrograms: readonly string[] = []

/** By the first eight digits of the commit that this checkout is compared with. */
export const intendedDifferences: Readonly<Record<string, readonly IntendedDifference[]>> = {
  [lastRelease]: [],
}
