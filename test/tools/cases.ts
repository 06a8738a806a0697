/** Where a promise is tried on many cases of one kind, every change meets a few of them, and `npm run test:long` all. */
export const isEveryCase = process.env['QUORATE_EVERY_CASE'] === '1'

/** Of every `nth` cases the first. */
export const someOf = <T>(all: readonly T[], nth: number): readonly T[] =>
  all.filter((_case, index) => isEveryCase || index % nth === 0)
