/**
 * Formats changes for a pull request or job summary. File contents cannot escape their code block, mention a user or
 * become HTML.
 */
import type { FileDiff } from '../../bundle/diff.ts'
import { summarizeFileChangeCounts, summarizeFileDiff, describeOmittedDiff } from '../changes-summary.ts'
import { markdownCodeSpan, markdownCodeBlock, formatTrustedTextAsMarkdown } from './markdown.ts'
import { foldQuoratePrograms, type FoldedDiffs } from '../condense-diffs.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'

/** Longer diffs are collapsed. */
const maxUnfoldedLines = 40

/** GitHub-flavoured Markdown, ending with a newline. Shows each diff once under its hosts, or "no changes". */
export function formatFileDiffsAsMarkdown(diffs: readonly FileDiff[]): string {
  const { shown, folded } = foldQuoratePrograms(diffs)
  return `${[...shown.map(fileMarkdown), ...folded.map(foldedMarkdown), summarizeFileChangeCounts(diffs)].join('\n\n')}\n`
}

function foldedMarkdown({ hosts, part, summary, paths }: FoldedDiffs): string {
  return `${hostsMarkdown(hosts)} &nbsp; ${summary} (${markdownCodeSpan(part)}): ${paths.map(markdownCodeSpan).join(', ')}`
}

function hostsMarkdown(hosts: readonly string[]): string {
  return hosts.map((host) => `**${markdownCodeSpan(host)}**`).join(' · ')
}

function fileMarkdown(diff: FileDiff): string {
  return [diffHeaderMarkdown(diff), diffHunksMarkdown(diff)].filter((block) => block !== '').join('\n\n')
}

/**
 * Shows the hosts, the path, and any changes other than content. `suffixes` holds Markdown to append after the hosts
 * and after the part.
 */
export function diffHeaderMarkdown(diff: FileDiff, suffixes = { hosts: '', part: '' }): string {
  const hosts = `${hostsMarkdown(diff.hosts)}${suffixes.hosts}`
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
