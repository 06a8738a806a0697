/** Matches the rows of the table with the source. */
import { readSourceTree, type SourceFile } from '../conventions/source-tree.ts'
import type { PlantedFault } from './fault-switches.ts'
import { enclosingFunctionName, findRefusalSites, type RefusalSite } from './refusals.ts'

/** table.ts explains the rows. */
export interface GuardTable {
  readonly tested: Readonly<Record<string, readonly (readonly [guard: string, testName: string])[]>>
  readonly untested: readonly (readonly [guard: string, reason: string])[]
  readonly exemptFolders: readonly string[]
}

export interface TestedFault extends PlantedFault {
  readonly guard: string
  /** Relative to test/. */
  readonly testFile: string
  /** A substring of the test's name. */
  readonly testName: string
}

export interface ResolvedGuardTable {
  readonly faults: readonly TestedFault[]
  /** Rows that match no place or several, refusals without a row, and exempt folders that do not exist. */
  readonly problems: readonly string[]
}

export function resolveGuardTable(
  table: GuardTable,
  sources = readSourceTree('scripts', /\.(ts|sh)$/),
): ResolvedGuardTable {
  const refusals = sources.flatMap(findRefusalSites)
  const faults: TestedFault[] = []
  const problems: string[] = []
  const listed: PlantedFault[] = []

  function locate(guard: string): PlantedFault | undefined {
    const places = findGuard(guard, sources, refusals)
    listed.push(...places)
    if (places.length === 1) return places[0]
    const files = [...new Set(places.map(({ file }) => file))].join(' and ')
    problems.push(
      places.length === 0
        ? `the row "${guard}" matches nothing: correct its function name or its text`
        : `the row "${guard}" matches ${places.length} places in ${files}: add text that only one of them has`,
    )
    return undefined
  }

  for (const [testFile, rows] of Object.entries(table.tested)) {
    for (const [guard, testName] of rows) {
      const place = locate(guard)
      if (place !== undefined) faults.push({ ...place, guard, testFile: `${testFile}.test.ts`, testName })
    }
  }
  for (const [guard] of table.untested) locate(guard)

  // The table lists the exceptions, so that code which moves to a new folder is still searched.
  const exempt = table.exemptFolders.map((name) => `scripts/lib/${name}/`)
  for (const folder of exempt) {
    if (!sources.some(({ path }) => path.startsWith(folder)))
      problems.push(`the exempt folder ${folder} does not exist`)
  }
  for (const { file, at, owner, text } of refusals) {
    const inSameFile = listed.filter((place) => place.file === file)
    const isExempt = !file.startsWith('scripts/lib/') || exempt.some((folder) => file.startsWith(folder))
    if (isExempt && inSameFile.length === 0) continue
    if (!inSameFile.some((place) => place.at === at))
      problems.push(`${file}: this refusal in ${owner} has no row: ${text}`)
  }
  return { faults, problems }
}

function findGuard(
  guard: string,
  sources: readonly SourceFile[],
  refusals: readonly RefusalSite[],
): readonly PlantedFault[] {
  const [, owner = '', code = '', nth] = /^(\w+)(?:: (.*?))?(?: #(\d))?$/.exec(guard) ?? []
  const places = code.includes('«')
    ? sources.filter(({ text }) => text.includes(owner)).flatMap((source) => findMarkedCode(source, owner, code))
    : refusals.filter((refusal) => refusal.owner === owner && refusal.text.includes(code))
  // A number must not choose between files, because their order changes when one of them moves.
  if (nth === undefined || places.some(({ file }) => file !== places[0]?.file)) return places
  return places.slice(Number(nth) - 1, Number(nth))
}

function findMarkedCode(
  { path: file, text: source }: SourceFile,
  owner: string,
  code: string,
): readonly PlantedFault[] {
  const [before = '', marked = '', after = '', instead] = code.split(/«|»| → /)
  // Line breaks and indentation do not matter.
  const pattern = (text: string) => text.split(' ').map(RegExp.escape).join('\\s+')
  const found = source.matchAll(new RegExp(`(?<=${pattern(before)})${pattern(marked)}(?=${pattern(after)})`, 'g'))
  return [...found]
    .filter(({ index }) => enclosingFunctionName(file, source, index) === owner)
    .map(({ 0: text, index: at }) =>
      instead === undefined ? { file, at } : { file, at, replace: { end: at + text.length, instead } },
    )
}
