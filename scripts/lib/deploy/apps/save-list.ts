/** Chooses a `save` list with which an application's update can go ahead. Pure. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { isAtOrBelow, isSelected, listDataStores } from '../../../../renderers/shared/model/application-data.ts'
import type { Application } from '../../../../renderers/shared/model/application.ts'
import { nameSelector, sumKib, type DataDescription, type DataItem } from '../../hosts/application-data/description.ts'

export interface SaveCandidates {
  readonly application: Application
  /** The host's other applications. */
  readonly neighbors: readonly Application[]
  readonly data: Pick<DataDescription, 'items'>
  /** The mounts inside those items. */
  readonly inner: readonly DataItem[]
}

export interface SaveList {
  readonly entries: readonly string[]
  readonly kept: readonly DataItem[]
  readonly omitted: readonly DataItem[]
}

/** Takes the smallest data first, because a database is usually much smaller than the media beside it. */
export function chooseSaveList(
  { application: app, neighbors, data: { items }, inner }: SaveCandidates,
  fits: (items: readonly DataItem[]) => boolean,
): SaveList {
  const entries: string[] = []
  let kept: readonly DataItem[] = []
  const takeWhatFits = (offered: readonly DataItem[]) => {
    for (const choice of listChoices(app, neighbors, offered).toSorted((a, b) => sumKib(a.items) - sumKib(b.items))) {
      const together = unique([...kept, ...choice.items])
      if (together.length === kept.length || !fits(together)) continue
      entries.push(nameSelector(choice.selector, app))
      kept = together
    }
  }

  takeWhatFits(items)
  takeWhatFits(inner.filter(({ path }) => !kept.some((outer) => isAtOrBelow(path, outer.path))))
  return { entries, kept, omitted: items.filter((item) => !kept.includes(item)) }
}

/** The entries that `check` accepts, each with all that it would copy. */
function listChoices(app: Application, neighbors: readonly Application[], items: readonly DataItem[]) {
  const stores = listDataStores(app, neighbors)
  const toSelector = ({ mounts: [mount] }: (typeof stores)[number]) =>
    mount!.kind === 'anonymous'
      ? `mount:${mount!.service}:${mount!.target}`
      : `${mount!.kind === 'bind' ? 'path' : 'volume'}:${mount!.source}`
  const isValid = (selector: string) => {
    const selected = stores.filter((store) => isSelected(store, selector))
    if (selected.length > 0) return selected.some(({ obstacle }) => obstacle === undefined)
    // An image may declare a volume that the Compose file does not mention.
    return app.services.some(({ name }) => selector.startsWith(`mount:${name}:`))
  }

  return unique(items.map(({ selector }) => selector))
    .filter(isValid)
    .map((selector) => {
      const covered = [selector, ...stores.filter((store) => isSelected(store, selector)).map(toSelector)]
      const isCovered = (item: DataItem) =>
        covered.some((each) => isAtOrBelow(item.selector, each) || isAtOrBelow(`path:${item.path}`, each))
      return { selector, items: items.filter(isCovered) }
    })
}

/** One line, which fits into a block as well as between braces. */
export function formatSaveList(entries: readonly string[]): string {
  return `save: [${entries.map(quoteEntry).join(', ')}]`
}

function quoteEntry(entry: string): string {
  const isPlain = /^(?:[a-z]|\.\/)(?:[\w./-]|:\/)*$/i.test(entry) && !/^(?:true|false|null)$/i.test(entry)
  return isPlain ? entry : `'${entry.replaceAll("'", "''")}'`
}
