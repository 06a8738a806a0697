/** Renders the example lab and variants of it. */
import { renderers } from '../../renderers/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { renderLabSources, parseValidLab } from '../definition/valid-lab.ts'

/** Renders the example lab after applying `change` to the text of each file. */
export async function renderExample(change: (text: string) => string): Promise<LabRendering> {
  return renderLabSources(editExample(change))
}

function editExample(change: (text: string) => string): readonly LabSourceFile[] {
  const sources = readLabSourceFiles(new URL('../../docs/examples/demo', import.meta.url).pathname)
  return sources.map((source) => ({ ...source, text: change(source.text) }))
}

/** Like `renderExample`, but gives `secret` this fingerprint and all other secrets a fixed one. */
export async function renderWithFingerprint(
  fingerprint: string,
  change = (text: string) => text,
  secret = 'keepalived.services.password',
): Promise<LabRendering> {
  const lab = parseValidLab(editExample(change))
  const { secrets } = renderLab(lab, renderers, {}).rendering
  const fingerprints = Object.keys(secrets).map((id) => [id, id === secret ? fingerprint : 'x'])
  return renderLab(lab, renderers, Object.fromEntries(fingerprints)).rendering
}
