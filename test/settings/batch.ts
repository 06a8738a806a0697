/** Combines many settings in one commit, so that a few deployments cover all of them. */
import { isDeepStrictEqual } from 'node:util'
import type { Json } from '../../renderers/shared/model/lab.ts'
import { isRecord } from '../../renderers/shared/collections.ts'
import type { SettingCase, SettingsLabName } from './setting-cases.ts'
import { planCommitJourney } from './journey.ts'
import { replaceLabValue, type LabValues, type LabValuePath } from './lab-files.ts'
import { renderLabValues } from './state.ts'

export interface SettingBatch {
  readonly lab: SettingsLabName
  readonly keys: readonly string[]
  /** The lab with all settings, with the batch's settings changed, and with them removed. */
  readonly set: LabValues
  readonly changed: LabValues
  readonly without: LabValues
}

interface Draft extends SettingBatch {
  readonly changes: readonly LabValueEdit[]
  readonly outs: readonly LabValueEdit[]
}

/**
 * Puts each case in one batch, with as many cases of the same lab as can be changed and removed together. A case that
 * needs manual steps gets its own batch.
 */
export function batchSettingCases(all: readonly SettingCase[]): readonly SettingBatch[] {
  const batches: SettingBatch[] = []
  for (const lab of new Set(all.map((settingCase) => settingCase.lab))) {
    let left = all.filter((settingCase) => settingCase.lab === lab)
    while (left.length > 0) {
      const [first] = left as [SettingCase]
      const started = addCompatibleCases(emptyBatch(first), [first])
      const isAlone = started.batch.keys.length === 0
      const { batch, left: others } = isAlone
        ? { batch: singleCaseBatch(first), left: left.slice(1) }
        : addCompatibleCases(started.batch, left.slice(1))
      batches.push(batch)
      left = [...others]
    }
  }
  return batches
}

function singleCaseBatch({ lab, key, set, changed, without }: SettingCase): SettingBatch {
  return { lab, keys: [key], set, changed: changed ?? set, without: without ?? set }
}

function emptyBatch({ lab, set }: SettingCase): Draft {
  return { lab, set, keys: [], changed: set, without: set, changes: [], outs: [] }
}

/** Bisects cases that do not fit together, to find the ones that conflict. */
function addCompatibleCases(
  batch: Draft,
  cases: readonly SettingCase[],
): { readonly batch: Draft; readonly left: readonly SettingCase[] } {
  if (cases.length === 0) return { batch, left: [] }
  const joined = mergeCases(batch, cases)
  if (joined !== null && canBeDeployed(joined)) return { batch: joined, left: [] }
  if (cases.length === 1) return { batch, left: cases }
  const half = Math.ceil(cases.length / 2)
  const first = addCompatibleCases(batch, cases.slice(0, half))
  const second = addCompatibleCases(first.batch, cases.slice(half))
  return { batch: second.batch, left: [...first.left, ...second.left] }
}

/** Returns null if two cases change the same path. */
function mergeCases(batch: Draft, cases: readonly SettingCase[]): Draft | null {
  const changes = mergeEdits(
    batch.changes,
    cases.map(({ set, changed }) => diffLabValues(set, changed ?? set)),
  )
  const outs = mergeEdits(
    batch.outs,
    cases.map(({ set, without }) => diffLabValues(set, without ?? set)),
  )
  if (changes === null || outs === null) return null
  return {
    ...batch,
    keys: [...batch.keys, ...cases.map(({ key }) => key)],
    changed: applyLabEdits(batch.set, changes),
    without: applyLabEdits(batch.set, outs),
    changes,
    outs,
  }
}

function mergeEdits(
  edits: readonly LabValueEdit[],
  more: readonly (readonly LabValueEdit[])[],
): readonly LabValueEdit[] | null {
  const all = [...edits]
  for (const candidate of more.flat()) {
    if (!all.every((edit) => areEditsCompatible(edit, candidate))) return null
    all.push(candidate)
  }
  return all
}

function canBeDeployed({ keys, set, changed, without }: SettingBatch): boolean {
  try {
    // Renaming the lab releases its hosts, so other changes in that commit would not be compared with the previous
    // state.
    if (keys.length > 1 && renderLabValues(changed).lab !== renderLabValues(set).lab) return false
    const commits = [
      [without, set],
      [set, changed],
      [changed, without],
    ] as const
    if (commits.some(([from, to]) => leavesSshPortBehind(from, to))) return false
    return commits.flatMap(([from, to]) => planCommitJourney(from, to).legs).every(({ byHand }) => byHand === null)
  } catch {
    return false
  }
}

/** A node follows the lab to another SSH port only if the lab configures its sshd. Otherwise the commit locks quorate out. */
function leavesSshPortBehind(from: LabValues, to: LabValues): boolean {
  const before = renderLabValues(from).hosts
  const nodes = Object.values(renderLabValues(to).hosts).filter(({ kind }) => kind === 'node')
  const unconfigured = nodes.filter(({ services }) => services['sshd'] === undefined)
  return unconfigured.some(({ host, way }) => way.port !== (before[host]?.way.port ?? way.port))
}

interface LabValueEdit {
  readonly path: LabValuePath
  /** Undefined removes the value. */
  readonly value: Json | undefined
}

/** Returns edits at the deepest possible paths. A list whose length changes is a single edit. */
function diffLabValues(from: Json | undefined, to: Json | undefined, path: LabValuePath = []): readonly LabValueEdit[] {
  if (isDeepStrictEqual(from, to)) return []
  const diffChildren = (
    steps: readonly (string | number)[],
    at: (value: Json, step: string | number) => Json | undefined,
  ) => steps.flatMap((step) => diffLabValues(at(from as Json, step), at(to as Json, step), [...path, step]))
  if (Array.isArray(from) && Array.isArray(to) && from.length === to.length) {
    return diffChildren([...from.keys()], (value, step) => (value as readonly Json[])[step as number])
  }
  if (isRecord(from) && isRecord(to)) {
    return diffChildren([...new Set([...Object.keys(from), ...Object.keys(to)])], (value, step) =>
      Object.hasOwn(value as object, step) ? (value as Readonly<Record<string, Json>>)[step] : undefined,
    )
  }
  return [{ path, value: to }]
}

function applyLabEdits(files: LabValues, edits: readonly LabValueEdit[]): LabValues {
  return edits.reduce((all, { path, value }) => replaceLabValue(all, path, value), files)
}

/** Two edits are compatible if they are equal or neither path contains the other, so that both take effect. */
function areEditsCompatible(a: LabValueEdit, b: LabValueEdit): boolean {
  const [short, long] = a.path.length <= b.path.length ? [a, b] : [b, a]
  return short.path.some((step, at) => step !== long.path[at]) || isDeepStrictEqual(a, b)
}
