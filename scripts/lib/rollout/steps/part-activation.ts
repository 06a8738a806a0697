/** Describes a step's change on one host to its renderer. */
import type { ChangedFile, Json, PartActivation, Renderer, RolloutLayer } from '../../../../renderers/renderer.ts'
import type { FileChange } from '../../bundle/file-change.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { StepChangesOnHost } from '../rollout.ts'

export function describePartActivation(
  { before, after }: Readonly<Record<'before' | 'after', LabRendering>>,
  renderer: Renderer | undefined,
  layer: RolloutLayer,
  { host, acts, changes }: StepChangesOnHost,
): PartActivation<Json> {
  return {
    layer,
    acts,
    files: changes.map((change) => changedFile(change, after)),
    before: hostSettings(before, host, renderer),
    after: hostSettings(after, host, renderer),
  }
}

function changedFile({ path, kind, stays, contentAfter }: FileChange, { contents }: LabRendering): ChangedFile {
  const text = () => (contents[contentAfter ?? ''] ?? []).filter((piece) => typeof piece === 'string').join('')
  return { path, kind, text, ...(stays === undefined ? {} : { stays }) }
}

function hostSettings({ hosts }: LabRendering, host: string, renderer: Renderer | undefined): Json | null {
  const service = hosts[host]?.services[renderer?.service ?? '']
  return service !== undefined && service.version === renderer?.version ? service.settings : null
}
