/** Matches the rows of the table with the source. */
import type { PlantedFault } from './fault-switches.ts'
import { findRefusalSites, enclosingFunctionName, type RefusalSite, type DeploymentSources } from './refusals.ts'

/** Rows by source file. table.ts explains them. */
export type GuardTable = Readonly<Record<string, readonly Row[]>>
type Row = readonly [guard: string, testFile: string, testName: string] | readonly [guard: string, whyUntested: string]

export interface TestedFault extends PlantedFault {
  readonly guard: string
  /** Relative to test/. */
  readonly testFile: string
  /** A substring of the test's name. */
  readonly testName: string
}

export interface ResolvedGuardTable {
  readonly faults: readonly TestedFault[]
  readonly untested: number
  /** Rows that match no location or several, and refusals without a row. */
  readonly problems: readonly string[]
}

export function resolveGuardTable(table: GuardTable, sources: DeploymentSources): ResolvedGuardTable {
  const refusals = findRefusalSites(sources)
  const rows = Object.entries(table).flatMap(([file, fileRows]) =>
    fileRows.map((row) => ({ file, row, places: findGuardLocations(file, row[0], sources.get(file) ?? '', refusals) })),
  )
  const ambiguous = rows.filter(({ places }) => places.length !== 1)
  const listed = new Set(rows.flatMap(({ places }) => places.map(({ file, at }) => `${file} ${at}`)))
  const unlisted = refusals.filter(({ file, at }) => !listed.has(`${file} ${at}`))
  return {
    faults: rows.flatMap(({ row: [guard, testFile, testName], places }) =>
      testName === undefined
        ? []
        : places.map((place) => ({ ...place, guard, testFile: `${testFile}.test.ts`, testName })),
    ),
    untested: rows.filter(({ row }) => row.length === 2).length,
    problems: [
      ...ambiguous.map(({ file, row, places }) => `${file}: the row "${row[0]}" matches ${places.length} places`),
      ...unlisted.map(({ file, owner, text }) => `${file}: this refusal in ${owner} has no row: ${text}`),
    ],
  }
}

function findGuardLocations(
  file: string,
  guard: string,
  source: string,
  refusals: readonly RefusalSite[],
): readonly PlantedFault[] {
  const [, owner = '', code = '', nth] = /^(\w+)(?:: (.*?))?(?: #(\d))?$/.exec(guard) ?? []
  const places = code.includes('«')
    ? findMarkedLocations(file, code, source).filter(({ at }) => enclosingFunctionName(file, source, at) === owner)
    : refusals.filter((refusal) => refusal.file === file && refusal.owner === owner && refusal.text.includes(code))
  return nth === undefined ? places : places.slice(Number(nth) - 1, Number(nth))
}

function findMarkedLocations(file: string, code: string, source: string): readonly PlantedFault[] {
  const [before = '', marked = '', after = '', instead] = code.split(/«|»| → /)
  // Line breaks and indentation do not matter.
  const pattern = (text: string) => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&').replaceAll(' ', '\\s+')
  const found = source.matchAll(new RegExp(`(?<=${pattern(before)})${pattern(marked)}(?=${pattern(after)})`, 'g'))
  return [...found].map(({ 0: text, index: at }) =>
    instead === undefined ? { file, at } : { file, at, replace: { end: at + text.length, instead } },
  )
}
