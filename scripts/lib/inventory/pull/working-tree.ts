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
import {
  describeSettingDifference,
  indexCoManagedFiles,
  listSettingDifferences,
} from '../../hosts/state/setting-drift.ts'
import type { LabEdit } from './lab-edit.ts'

export interface WorkingTree {
  readonly sources: readonly LabSourceFile[]
  readonly lab: Lab
  readonly rendering: LabRendering
}

export interface EditingContext {
  readonly renderers: readonly Renderer[]
  /** The path of lab.schema.json, relative to the lab's folder. */
  readonly schema: string
  /** The cluster's files that can be pulled, by the paths of `indexCoManagedFiles`. */
  readonly texts: ReadonlyMap<string, string>
}

export interface EditedTree {
  readonly tree: WorkingTree
  readonly applied: readonly LabEdit[]
  /** With the reason for each. */
  readonly refused: ReadonlyMap<LabEdit, string>
}

export function applyEdits(context: EditingContext, start: WorkingTree, edits: readonly LabEdit[]): EditedTree {
  const combined = tryEdits(context, start, edits)
  if (typeof combined !== 'string') return combined
  let tree = start
  const applied: LabEdit[] = []
  const refused = new Map(edits.map((edit) => [edit, combined]))
  // An edit may need one that comes after it.
  for (let count = edits.length > 1 ? Infinity : 0; refused.size < count;) {
    count = refused.size
    for (const edit of refused.keys()) {
      const result = tryEdits(context, tree, [edit])
      if (typeof result === 'string') {
        refused.set(edit, result)
        continue
      }
      tree = result.tree
      applied.push(...result.applied)
      refused.delete(edit)
    }
  }
  return { tree, applied, refused }
}

/** Returns the reason if they cannot all be made. */
function tryEdits(context: EditingContext, start: WorkingTree, edits: readonly LabEdit[]): EditedTree | string {
  const files = new Map(start.sources.map((source) => [source.path, source]))
  const applied: LabEdit[] = []
  for (const edit of edits) {
    const old = files.get(edit.file)?.text
    const before = old === undefined ? undefined : structuredClone(parseYaml(old).value)
    const value = edit.update(before)
    if (isDeepStrictEqual(before, value)) continue
    const text =
      old === undefined
        ? formatYamlWithSchemaHeader(
            value,
            `../${context.schema}`,
            edit.file.startsWith('guests/') ? 'guest' : 'proxmox',
          )
        : patchYaml(old, value)
    if (text === null) return `${edit.file} cannot be edited there, for example because of a YAML anchor`
    files.set(edit.file, { path: edit.file, text })
    applied.push(edit)
  }
  if (applied.length === 0) return { tree: start, applied, refused: new Map() }
  const sources = [...files.values()].toSorted((a, b) => (a.path < b.path ? -1 : 1))
  const { lab, errors, secrets } = parseAndValidateLab(sources, '', context.renderers)
  if (lab === null) return errors[0]?.message ?? ''
  const { rendering, findings } = renderLab(lab, context.renderers, secrets.fingerprints)
  const tree = { sources, lab, rendering }
  return (
    findings.find(({ severity }) => severity === 'error')?.message ??
    findSideEffect(context, start, tree) ?? { tree, applied, refused: new Map() }
  )
}

function findSideEffect({ texts }: EditingContext, before: WorkingTree, after: WorkingTree): string | undefined {
  const listDifferences = ({ rendering }: WorkingTree) =>
    [...indexCoManagedFiles(Object.values(rendering.hosts))].flatMap(([path, file]) =>
      (texts.has(path) ? listSettingDifferences(file, texts.get(path)!) : []).map((each) =>
        describeSettingDifference(after.rendering, path, each),
      ),
    )
  const known = new Set(listDifferences(before))
  const added = listDifferences(after).find((text) => !known.has(text))
  if (added !== undefined) return `a deployment would then change the cluster (${added})`
  const moved = Object.entries(before.rendering.guests ?? {}).find(
    ([name, { storage }]) =>
      after.lab.hosts[name]?.guest?.create?.storage === undefined &&
      after.rendering.guests?.[name]?.storage !== storage,
  )
  return (
    moved &&
    `the default storage of ${moved[0]} would change; first write  storage: ${moved[1].storage}  under its "create"`
  )
}
