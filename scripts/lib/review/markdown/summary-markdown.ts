/** Ranks the items of the list at the top of the pull request comment, and decides which of them are visible. */
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { effectSeverities } from '../../../../renderers/shared/model/lab-effect.ts'
import { countWithinLimit, maxTruncationNoteChars, truncationNote } from './size-limits.ts'

const [loss, outage, unprotected, notice] = effectSeverities

/** The riskiest first. Routine items and steps are left out of the visible list if it is full. */
const ranks = [
  'refusal',
  loss,
  outage,
  'votes',
  unprotected,
  notice,
  'access',
  'update',
  'interruption',
  'routine',
  // It follows from a routine item, such as a new guest.
  'implied-access',
  'step',
] as const

export interface SummaryItem {
  readonly rank: (typeof ranks)[number]
  /** Markdown, without the bullet. */
  readonly text: string
}

export interface Summary {
  /** The lines of the visible list. */
  readonly shown: readonly string[]
  /** The routine effects for which it has no room. Steps need no such list, because the rollout's table has them. */
  readonly folded: readonly string[]
}

/** If the risks alone far exceed the lines, this many routine items still say what the change is about. */
const routineItemsInLongList = 4

/** Only `maxChars` can cut a risk, and the list then says so. */
export function buildSummary(
  items: readonly SummaryItem[],
  limits: { readonly maxLines: number; readonly maxChars: number },
  artifactHint: string,
): Summary {
  const listLines = (wanted: SummaryItem['rank']) =>
    items.filter(({ rank }) => rank === wanted).map(({ text }) => `- ${text}`)
  const [routine, steps] = [listLines('routine'), listLines('step')]
  const essential = ranks.slice(0, ranks.indexOf('routine')).map(listLines)
  const implied = listLines('implied-access')

  const spare = limits.maxLines - essential.flat().length - implied.length
  const room = spare < -routineItemsInLongList ? routineItemsInLongList : Math.max(1, spare)
  // The folded rest takes a line too, so it never holds a single item.
  const first = Math.max(1, room - 1)
  const count = routine.length <= first + 1 ? routine.length : first

  const wanted = [...essential, routine.slice(0, count), implied, routine.length + steps.length <= room ? steps : []]
  const shown = shareChars(wanted, limits.maxChars - maxTruncationNoteChars).flat()
  const cut = wanted.flat().length - shown.length
  const advice = '- ⚠️ **More changes than a comment can hold.** Split this change.'
  const notes = cut === 0 ? [] : [`${advice} ${truncationNote(cut, 'effect', artifactHint)}`]
  return { shown: [...shown, ...notes], folded: routine.slice(count) }
}

/** Every list gets an equal share, and what it leaves goes to the longer ones. So no risk crowds out another kind. */
function shareChars(lists: readonly (readonly string[])[], maxChars: number): readonly (readonly string[])[] {
  const measure = (lines: readonly string[]) => sumBy(lines, ({ length }) => length + 1)
  const kept = new Map<readonly string[], readonly string[]>()
  let left = maxChars
  for (const lines of lists.toSorted((a, b) => measure(a) - measure(b))) {
    const fitted = lines.slice(0, countWithinLimit(lines, left / (lists.length - kept.size) - 1, 1))
    kept.set(lines, fitted)
    left -= measure(fitted)
  }
  return lists.map((lines) => kept.get(lines) ?? [])
}
