/** Parses and renders labs in memory, and throws if the definition has an error. */
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { labValuesToSources, type LabValues } from '../settings/lab-files.ts'
import { filterValues } from '../../renderers/shared/collections.ts'
import type { LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { parseAndValidateLab, type LabDefinition } from '../../scripts/lib/definition/definition.ts'
import { renderers } from '../../renderers/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { Renderer, Lab } from '../../renderers/renderer.ts'

/** `files` has the text or the values of each file by path. Null leaves a file out. */
export function renderLabFiles(files: LabValues): LabRendering {
  return renderLabSources(labValuesToSources(filterValues(files, (text) => text !== null)))
}

export function renderLabSources(sources: readonly LabSourceFile[]): LabRendering {
  const definition = parseAndValidateLab(sources, 'lab', renderers)
  return renderLab(requireLab(definition), renderers, definition.secrets.fingerprints).rendering
}

export function parseValidLab(sources: readonly LabSourceFile[], registry: readonly Renderer[] = renderers): Lab {
  return requireLab(parseAndValidateLab(sources, 'lab', registry))
}

function requireLab({ lab, problems }: LabDefinition): Lab {
  if (lab === null) throw new Error(problems.map(({ file, message }) => `${file}: ${message}`).join('\n'))
  return lab
}
