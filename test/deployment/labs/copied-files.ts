/** Labs with files that may be binary. */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { LabSourceFile } from '../../../scripts/lib/definition/read-sources.ts'
import { renderLabSources } from '../../definition/valid-lab.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { appLabFiles } from './app-lab.ts'

export type CopiedFiles = Readonly<Record<string, string | Buffer>>

/** `folder` ends in a slash. */
export function toCopiedSources(folder: string, files: CopiedFiles): readonly LabSourceFile[] {
  return Object.entries(files).map(([name, content]) => ({
    path: `${folder}${name}`,
    ...(typeof content === 'string' ? { text: content } : { text: '', base64: content.toString('base64') }),
  }))
}

/** Adds the files to the application "shop". */
export function renderWithCopiedFiles(files: CopiedFiles): LabRendering {
  return renderLabSources([...labValuesToSources(appLabFiles), ...toCopiedSources('apps/shop/', files)])
}
