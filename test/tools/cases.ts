/** Where a promise is tried on many cases of one kind, every change meets a few of them, and `npm run test:long` all. */
export const isEveryCase = process.env['QUORATE_EVERY_CASE'] === '1'

/** How often a property is tried: a fifth of `all` for every change. */
export const runs = (all: number) => ({ numRuns: isEveryCase ? all : Math.ceil(all / 5) })

/** Of every `nth` cases the first; in the next `turn` the second, so that cases and turns are all met, though not in every pair. */
export const someOf = <T>(all: readonly T[], nth: number, turn = 0): readonly T[] =>
  all.filter((_case, index) => isEveryCase || index % nth === turn % nth)
