import type { Snippet } from '../../../../renderers/renderer.ts'
import { harmless } from '../../definition/shown.ts'

/** Lines to paste, each block under the name of its file. They keep their own indentation, so that they can be copied as they are. */
export function snippetsText(snippets: readonly Snippet[]): string {
  const blocks = snippets.flatMap(({ file, position, lines }) => [`Add to ${file}, ${position}:`, '', ...lines, ''])
  return blocks.length === 0 ? '' : ['', ...blocks].map((line) => `${harmless(line)}\n`).join('')
}
