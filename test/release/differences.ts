/** Compares what two versions did, and prints each kind of difference once. */
import { structuredPatch } from 'diff'
import { putEffectsOnLines } from './plan-lines.ts'

/** What a version printed, sent or wrote in one case, by a label such as "plan --json: stdout". */
export type Observations = Record<string, string>

export interface Difference {
  /** The name of the case and the label, such as "labs/test/labs/duo: plan --json: stdout". */
  readonly where: string
  /** Adjacent changed lines. Each starts with "-" or "+". */
  readonly lines: readonly string[]
}

export interface IntendedDifference {
  readonly reason: string
  /** Matches the heading that is printed above a difference. */
  readonly where: RegExp
  /** If it is set, the entry applies only to an output in which it matches a changed line: the cause of the others. */
  readonly beside?: RegExp
  /** Matches every changed line, including its "-" or "+". Of a list, one pattern must match. */
  readonly lines: RegExp | readonly RegExp[]
}

export function compareObservations(name: string, old: Observations, now: Observations): readonly Difference[] {
  const differences: Difference[] = []
  for (const label of new Set([...Object.keys(old), ...Object.keys(now)])) {
    if (old[label] === now[label]) continue
    const where = `${name}: ${label}`
    const [before, after] = [old[label] ?? '(absent)\n', now[label] ?? '(absent)\n']
    // Reformatting hides a change in the spacing, or in the order of effects, so that is looked for second.
    const reformat = (text: string) => indentJson(putEffectsOnLines(label, text))
    const hunks = listHunks(reformat(before), reformat(after))
    for (const lines of hunks.length > 0 ? hunks : listHunks(before, after)) differences.push({ where, lines })
  }
  return differences
}

function listHunks(before: string, after: string): readonly (readonly string[])[] {
  const patch = structuredPatch('', '', before, after, '', '', { context: 0, maxEditLength: 2000 })
  if (patch === undefined) return [['+more than 2000 lines differ']]
  return patch.hunks.map(({ lines }) => lines.filter((line) => !line.startsWith('\\')))
}

/** A document on one line would show as one changed line. */
function indentJson(text: string): string {
  return text.replaceAll(/^\{".*\}$/gm, (line) => {
    try {
      return JSON.stringify(JSON.parse(line), null, 2)
    } catch {
      return line
    }
  })
}

/** Separates the lines that `intended` explains. `used` counts the differences that each entry explains. */
export function sortOutIntended(differences: readonly Difference[], intended: readonly IntendedDifference[]) {
  const used = new Map<IntendedDifference, number>()
  const unexplained: Difference[] = []
  const outputs = Map.groupBy(differences, ({ where }) => where)
  for (const { where, lines } of differences) {
    const isChanged = (cause: RegExp) => outputs.get(where)!.some((hunk) => hunk.lines.some((line) => cause.test(line)))
    const candidates = intended.filter((entry) => entry.where.test(where) && (!entry.beside || isChanged(entry.beside)))
    const entries = lines.map((line) => candidates.find((entry) => hasLine(entry, line)))
    for (const entry of new Set(entries)) if (entry !== undefined) used.set(entry, (used.get(entry) ?? 0) + 1)
    const rest = lines.filter((_line, index) => entries[index] === undefined)
    if (rest.length > 0) unexplained.push({ where, lines: rest })
  }
  return { used, unexplained }
}

export function hasLine({ lines }: Pick<IntendedDifference, 'lines'>, line: string): boolean {
  return [lines].flat().some((pattern) => pattern.test(line))
}

/** One reworded message differs in hundreds of cases, so equal changes are printed once, the most frequent first. */
export function formatDifferences(differences: readonly Difference[], maxLines = Infinity): string {
  const groups = new Map<string, Difference[]>()
  for (const difference of differences) {
    const key = difference.lines.join('\n').replaceAll(/\b[0-9a-f]{12,}\b/g, '')
    const group = groups.get(key) ?? []
    group.push(difference)
    groups.set(key, group)
  }
  let text = ''
  for (const group of [...groups.values()].toSorted((a, b) => b.length - a.length)) {
    const { where, lines } = group[0]!
    text += `\n${where}${group.length > 1 ? `, and in ${group.length - 1} more places` : ''}\n`
    for (const line of lines.slice(0, maxLines)) text += `  ${maxLines === Infinity ? line : line.slice(0, 400)}\n`
    if (lines.length > maxLines) text += `  … ${lines.length - maxLines} more lines, which --only shows\n`
  }
  return text
}
