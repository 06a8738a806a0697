/** Formats the result of `quorate pull` as JSON and as text. */
import { unifiedDiff } from '../../bundle/diff.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { PullPlan } from '../../inventory/pull/plan-pull.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'

export interface PullDocument extends Omit<PullPlan, 'files'> {
  readonly format: 1
  readonly lab: string
  readonly applied: boolean
  readonly files: readonly { readonly path: string; readonly diff: string }[]
}

export function buildPullDocument(lab: string, plan: PullPlan, applied: boolean): PullDocument {
  const files = plan.files.map(({ path, before, after }) => ({
    path,
    diff: unifiedDiff(before ?? '', after, 2, { path }) ?? '',
  }))
  return { format: 1, lab, applied, ...plan, files }
}

export function formatPullReport({ files, permissions, conflicts, left, notes, applied }: PullDocument): string {
  const section = (title: string, items: readonly string[]) =>
    items.length === 0 ? [] : [title, ...items.map((item) => `  ${item}`), '']
  const count = pluralize(files.length, 'file')
  const summary = applied
    ? `wrote ${count}; review and commit them, then run "quorate deploy --apply"`
    : `${count} would change; to write them, add --apply`
  const lines = [
    ...files.flatMap(({ path, diff }) => section(path, diff.trimEnd().split(/\r?\n/))),
    ...section('new permissions:', permissions),
    ...section(
      'conflicts with edits that are not deployed yet; undo the edit and pull again, or deploy it with the option shown:',
      conflicts,
    ),
    ...section('not pulled; change the lab yourself, or deploy with the option shown to undo the change:', left),
    ...section('notes:', notes),
    files.length === 0 ? 'nothing to pull' : summary,
  ]
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}
