import type { ConfigSnippet } from '../../../../renderers/renderer.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'

/**
 * Shows lines to paste, each block under the name of its file. They keep their original indentation, so that they can
 * be copied unchanged.
 */
export function formatPasteableConfigSnippets(snippets: readonly ConfigSnippet[]): string {
  const blocks = snippets.flatMap(({ file, position, lines }) => [`Add to ${file}, ${position}:`, '', ...lines, ''])
  return blocks.length === 0 ? '' : ['', ...blocks].map((line) => `${sanitizeForDisplay(line)}\n`).join('')
}
