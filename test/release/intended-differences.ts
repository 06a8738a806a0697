/**
 * The intended differences from an earlier commit, each with its reason. `where` must match the heading above a
 * difference, and `lines` each changed line. An entry must name its lines, because a wider pattern also hides faults:
 *
 *   { reason: 'The help names the unit.', where: /^help: deploy --help/, lines: /^[-+] +--timeout/ }
 */
import type { IntendedDifference } from './differences.ts'

/** After a release, set this to its commit and empty the lists. */
export const lastRelease = 'cebd34c1'

/** The release would refuse a whole lab for one of these keys, so they are removed from the labs of test/settings. */
export const newLabKeys: readonly RegExp[] = []

/** These files of test/settings exist only for such keys, so they are removed too. */
export const newLabFiles: readonly string[] = []

/** The cases that exist to show a rule or a key that the release lacks. Their own tests have the expected output. */
export const newCases: readonly RegExp[] = []

/** Each version's histories use its own lab, so the release's lab gets the changes that ours has had since. */
export const historyLabEdits: readonly (readonly [old: string, now: string])[] = []

/** The definitions in lab.schema.json that are new or have a new form. They are left out on both sides. */
export const changedSchemaPaths: readonly string[] = []

/** The release's own harness runs its histories, and lacks these commands. */
export const newHistoryCommands: readonly string[] = []

/** quorate's own programs that this version replaces in the histories' lab, after the release has deployed it. */
export const replacedPrograms: readonly string[] = []

/** Whether the first run records new manifests although no file changes. */
export const hasNewManifests: boolean = false

/** By the first eight digits of the commit that this checkout is compared with. */
export const intendedDifferences: Readonly<Record<string, readonly IntendedDifference[]>> = {
  [lastRelease]: [],
}
