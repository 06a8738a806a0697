/** True under `npm run test:long`, which tries every case. Ordinary runs try only a sample of similar cases. */
export const isExhaustiveRun = process.env['QUORATE_EVERY_CASE'] === '1'

/** Returns the fast-check options for a property. Ordinary runs use a fifth of `all`. */
export const propertyRuns = (all: number) => ({ numRuns: isExhaustiveRun ? all : Math.ceil(all / 5) })

/**
 * Returns every `nth` case, starting at `offset`. Varying the offset between rounds covers every case and every round,
 * though not every combination.
 */
export function sampleCases<T>(all: readonly T[], nth: number, offset = 0): readonly T[] {
  const sample = all.filter((_case, index) => isExhaustiveRun || index % nth === offset % nth)
  if (sample.length === 0) throw new Error(`the sample of ${all.length} cases is empty, so nothing would be tested`)
  return sample
}
