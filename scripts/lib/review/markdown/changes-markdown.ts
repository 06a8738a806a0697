/**
 * Formats changes for a pull request or job summary. File contents cannot escape their code block, mention a user or
 * become HTML.
 */
import type { FileDiff } from '../../bundle/diff.ts'
import { summarizeFileChangeCounts, summarizeFileDiff, describeOmittedDiff } from '../changes-summary.ts'
import { markdownCodeSpan, markdownCodeBlock, formatTrustedTextAsMarkdown } from './markdown.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'

/** Longer diffs are collapsed. */
const maxUnfoldedLines = 40

/** GitHub-flavoured Markdown, ending with a newline. Shows each diff once under its hosts, or "no changes". */
export function formatFileDiffsAsMarkdown(diffs: readonly FileDiff[]): string {
  return `${[...diffs.map(fileMarkdown), summarizeFileChangeCounts(diffs)].join('\n\n')}\n`
}

function fileMarkdown(diff: FileDiff): string {
  return [diffHeaderMarkdown(diff), diffHunksMarkdown(diff)].filter((block) => block !== '').join('\n\n')
}

/**
 * Shows the hosts, the path, and any changes other than content. `suffixes` holds Markdown to append after the hosts
 * and after the part.
 */
export function diffHeaderMarkdown(diff: FileDiff, suffixes = { hosts: '', part: '' }): string {
  const hosts = `${diff.hosts.map((host) => `**${markdownCodeSpan(host)}**`).join(' · ')}${suffixes.hosts}`
  const head = `${hosts} &nbsp; ${markdownCodeSpan(diff.path)} ${summarizeFileDiff(diff)} (${markdownCodeSpan(diff.part)})${suffixes.part}`
  return [head, ...diff.notes.map((note) => `⚠️ ${formatTrustedTextAsMarkdown(note, 400)}`)].join('\n\n')
}

/** Returns the diff in a code block, or the reason why it cannot be shown. Empty if the content is unchanged. */
export function diffHunksMarkdown(diff: FileDiff): string {
  if (diff.hunks === null) return describeOmittedDiff(diff)
  if (diff.hunks === '') return ''
  const lines = diff.hunks.split('\n').slice(0, -1).map(escapeInvisibleChars)
  const fenced = markdownCodeBlock('diff', lines)
  if (lines.length <= maxUnfoldedLines) return fenced
  return `<details><summary>${lines.length} lines</summary>\n\n${fenced}\n\n</details>`
}
