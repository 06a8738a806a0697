/** The lab's files in memory, which take only the edits that leave the lab valid and change nothing on the cluster. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { Lab, Renderer } from '../../../../renderers/renderer.ts'
import { renderLab } from '../../bundle/render.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { parseAndValidateLab } from '../../definition/definition.ts'
import type { LabSourceFile } from '../../definition/read-sources.ts'
import { formatYamlWithSchemaHeader } from '../../definition/yaml/format-yaml.ts'
import { parseYaml } from '../../definition/yaml/parse-yaml.ts'
import { patchYaml } from '../../definition/yaml/patch-yaml.ts'
import { describeSettingDifference } from '../../hosts/state/describe-setting.ts'
import { indexCoManagedFiles, listSettingDifferences } from '../../hosts/state/setting-drift.ts'
import type { CoManagedFile } from '../../hosts/state/shared-entries.ts'
import type { LabEdit, PullChange } from './lab-edit.ts'
import type { ClusterScan, ClusterSnapshot } from './cluster-snapshot.ts'

export interface WorkingTree {
  readonly sources: readonly LabSourceFile[]
  readonly lab: Lab
  readonly rendering: LabRendering
}

export interface PullInput extends ClusterScan {
  readonly tree: WorkingTree
  readonly renderers: readonly Renderer[]
  /** The path of lab.schema.json, relative to the lab's folder. */
  readonly schema: string
  /** The names or VMIDs of the guests to limit the pull to. */
  readonly guests: readonly string[]
}

/** What a pull has collected so far. */
export interface PullState extends PullInput {
  tree: WorkingTree
  readonly cluster: ClusterSnapshot
  /** The VMIDs that the pull is limited to, or null. */
  readonly selectedVmids: readonly number[] | null
  readonly permissions: string[]
  readonly conflicts: string[]
  readonly notes: string[]
}

/** Makes those of the edits that the lab can take, and notes the others. */
export function applyChanges(state: PullState, changes: readonly PullChange[]): void {
  const edits = changes.filter((each) => 'update' in each)
  const refusals = applyEdits(state, edits)
  for (const change of changes) {
    const { subject, next, isQuiet } = change
    const reason = 'reason' in change ? change.reason : refusals.get(change)
    if (reason !== undefined && isQuiet !== true)
      state.notes.push(`${subject} is not pulled: ${reason}${next === undefined ? '' : `; ${next}`}`)
  }
}

/** Tries the edits together, and then one by one. Returns the reason for each that is refused. */
function applyEdits(state: PullState, edits: readonly LabEdit[]): ReadonlyMap<LabEdit, string> {
  const combined = tryEdits(state, edits)
  if (combined === null) return new Map()
  const refusals = new Map(edits.map((edit) => [edit, combined]))
  // An edit may need one that comes after it.
  for (let count = edits.length > 1 ? Infinity : 0; refusals.size < count;) {
    count = refusals.size
    for (const edit of refusals.keys()) {
      const reason = tryEdits(state, [edit])
      if (reason === null) refusals.delete(edit)
      else refusals.set(edit, reason)
    }
  }
  return refusals
}

/** Makes all of the edits, or makes none and returns the reason. */
function tryEdits(state: PullState, edits: readonly LabEdit[]): string | null {
  const files = new Map(state.tree.sources.map((source) => [source.path, source]))
  const schema = `../${state.schema}`
  const applied: LabEdit[] = []
  for (const edit of edits) {
    const old = files.get(edit.file)?.text
    const before = old === undefined ? undefined : structuredClone(parseYaml(old).value)
    const value = edit.update(before)
    if (isDeepStrictEqual(before, value)) continue
    const kind = edit.file.startsWith('guests/') ? 'guest' : 'proxmox'
    const text = old === undefined ? formatYamlWithSchemaHeader(value, schema, kind) : patchYaml(old, value)
    if (text === null) return `${edit.file} cannot be edited there, for example because of a YAML anchor`
    files.set(edit.file, { path: edit.file, text })
    applied.push(edit)
  }
  if (applied.length === 0) return null
  const sources = [...files.values()].toSorted((a, b) => (a.path < b.path ? -1 : 1))
  const { lab, errors, secrets } = parseAndValidateLab(sources, '', state.renderers, { isLenient: true })
  if (lab === null) return errors[0]?.message ?? ''
  const { rendering, findings } = renderLab(lab, state.renderers, secrets.fingerprints)
  const tree = { sources, lab, rendering }
  const reason = findings.find(({ severity }) => severity === 'error')?.message ?? findSideEffect(state, tree)
  if (reason !== null) return reason
  state.tree = tree
  for (const { grant } of applied) if (grant !== undefined) state.permissions.push(grant)
  return null
}

function findSideEffect({ cluster: { texts }, tree: before }: PullState, after: WorkingTree): string | null {
  const listDifferences = (tree: WorkingTree) =>
    [...indexWorkingFiles(tree)].flatMap(([path, file]) => {
      const differences = texts.has(path) ? listSettingDifferences(file, texts.get(path)!) : []
      return differences.map((each) => describeSettingDifference(after.rendering, path, each))
    })
  const known = new Set(listDifferences(before))
  const added = listDifferences(after).find((text) => !known.has(text))
  if (added !== undefined) return `a deployment would then change the cluster (${added})`
  for (const [name, { storage }] of Object.entries(before.rendering.guests ?? {})) {
    const usesDefault = after.lab.hosts[name]?.guest?.create?.storage === undefined
    if (usesDefault && after.rendering.guests?.[name]?.storage !== storage)
      return `the default storage of ${name} would change; first write  storage: ${storage}  under its "create"`
  }
  return null
}

export function indexWorkingFiles({ rendering }: WorkingTree): ReadonlyMap<string, CoManagedFile> {
  return indexCoManagedFiles(Object.values(rendering.hosts))
}
