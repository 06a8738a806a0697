/** Tells which steps make the same change on different hosts, so that one of them can be the canary for the others. */
import { canonicalJson } from '../../bundle/canonical.ts'
import { sortedEntries, isRecord } from '../../../../renderers/shared/collections.ts'
import { findHostBundle, type PlannerModel } from '../planner-model.ts'
import type { DraftStep } from './draft.ts'
import { requireChangedFileManifest } from './host-changes.ts'

/**
 * Two steps have the same signature if their hosts are of one kind, and the same settings and files change, apart from
 * each host's own name and addresses. It uses settings, because hosts report only the hashes of their old files.
 */
export function computeChangeSignature(model: PlannerModel, { service, part, writes }: DraftStep): string {
  const host = writes[0]?.host ?? ''
  const bundles = [model.before, model.after].map(({ rendering }) => findHostBundle(rendering, host))
  const [before, after] = bundles.map((bundle) => bundle?.services[service]?.settings)
  const changed = listDifferences(before ?? {}, after ?? {})
  const files = writes.flatMap(({ changes }) =>
    changes.map((change) => {
      const isFromSettings =
        changed.length > 0 &&
        change.contentBefore !== change.contentAfter &&
        requireChangedFileManifest(model, change).asFound !== true
      return [change.path, change.kind === 'removed', isFromSettings ? '' : change.after]
    }),
  )
  const ownNames = new Set([host, ...bundles.flatMap((bundle) => bundle?.way.addresses ?? [])])
  const text = canonicalJson([changed, files])
    .replaceAll(/\d+(?:\.\d+){3}|[\da-f]*:[\da-f:]*:[\da-f]*/g, (ip) => (ownNames.has(ip) ? '<address>' : ip))
    .replaceAll(/[\w-]+/g, (word) => (ownNames.has(word) ? '<host>' : word))
  return canonicalJson([service, part, bundles.at(-1)?.kind ?? null, text])
}

/** What was removed and added, without positions in lists and texts. Nothing if only the order has changed. */
function listDifferences(before: unknown, after: unknown): readonly unknown[] {
  if (before === after) return []
  if (isRecord(before) && isRecord(after)) {
    const keys = Object.keys({ ...before, ...after }).toSorted()
    return keys.flatMap((key) => listDifferences(before[key], after[key]).map((difference) => [key, difference]))
  }
  if (isText(before) && isText(after)) return listDifferences(before.split('\n'), after.split('\n'))
  if (!Array.isArray(before) || !Array.isArray(after)) return [{ before, after }]
  const [removed, added] = [subtract(before, after), subtract(after, before)]
  if (removed.length !== added.length) return [{ removed, added }]
  return added.map((item, index) => [listItemLabels(item), listDifferences(removed[index], item)])
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value.includes('\n')
}

/** The plain values that identify a list item, such as its name. */
function listItemLabels(item: unknown): readonly unknown[] {
  const entries = isRecord(item) ? sortedEntries(item) : []
  return entries.filter(([, value]) => typeof value !== 'object' && !isText(value))
}

function subtract(items: readonly unknown[], others: readonly unknown[]): readonly unknown[] {
  const known = new Set(others.map(canonicalJson))
  return items.filter((item) => !known.has(canonicalJson(item)))
}
