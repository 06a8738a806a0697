/** Matches the rows of the table with the source. */
import type { Fault } from './fault-switches.ts'
import { findRefusals, ownerAt, type Refusal, type Sources } from './refusals.ts'

/** Rows by source file. table.ts explains them. */
export type Table = Readonly<Record<string, readonly Row[]>>
type Row = readonly [guard: string, testFile: string, testName: string] | readonly [guard: string, whyUntested: string]

export interface TestedFault extends Fault {
  readonly guard: string
  /** Relative to test/. */
  readonly testFile: string
  /** A part of the name. */
  readonly testName: string
}

export interface ResolvedTable {
  readonly faults: readonly TestedFault[]
  readonly untested: number
  /** Rows that match no place or several, and refusals without a row. */
  readonly problems: readonly string[]
}

export function resolveTable(table: Table, sources: Sources): ResolvedTable {
  const refusals = findRefusals(sources)
  const rows = Object.entries(table).flatMap(([file, ofFile]) =>
    ofFile.map((row) => ({ file, row, places: placesOf(file, row[0], sources.get(file) ?? '', refusals) })),
  )
  const unclear = rows.filter(({ places }) => places.length !== 1)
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
      ...unclear.map(({ file, row, places }) => `${file}: the row "${row[0]}" matches ${places.length} places`),
      ...unlisted.map(({ file, owner, text }) => `${file}: this refusal in ${owner} has no row: ${text}`),
    ],
  }
}

function placesOf(file: string, guard: string, source: string, refusals: readonly Refusal[]): readonly Fault[] {
  const [, owner = '', code = '', nth] = /^(\w+)(?:: (.*?))?(?: #(\d))?$/.exec(guard) ?? []
  const places = code.includes('«')
    ? markedPlaces(file, code, source).filter(({ at }) => ownerAt(file, source, at) === owner)
    : refusals.filter((refusal) => refusal.file === file && refusal.owner === owner && refusal.text.includes(code))
  return nth === undefined ? places : places.slice(Number(nth) - 1, Number(nth))
}

function markedPlaces(file: string, code: string, source: string): readonly Fault[] {
  const [before = '', marked = '', after = '', instead] = code.split(/«|»| → /)
  // Line breaks and indentation do not matter.
  const pattern = (text: string) => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&').replaceAll(' ', '\\s+')
  const found = source.matchAll(new RegExp(`(?<=${pattern(before)})${pattern(marked)}(?=${pattern(after)})`, 'g'))
  return [...found].map(({ 0: text, index: at }) =>
    instead === undefined ? { file, at } : { file, at, replace: { end: at + text.length, instead } },
  )
}
