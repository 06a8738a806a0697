/**
 * The differences from an earlier commit that are meant, each with its reason. Keep the patterns narrow, because they
 * also hide faults. For example:
 *
 *   { reason: 'The help names the unit.', where: /^help: deploy --help/, lines: /^[-+] +--timeout/ }
 */
import type { IntendedDifference } from './differences.ts'

export const lastRelease = '1726e8c3'

/** By the first eight digits of the commit that this checkout is compared with. */
export const intendedDifferences: Readonly<Record<string, readonly IntendedDifference[]>> = {
  [lastRelease]: [],
}
