/**
 * The comment's sections on changed files: as many diffs as fit, riskiest first, and the names of removed files and
 * changed secrets.
 */
import { isRemovedFileLeftOnHost, isSecretChangeDiffNote, type FileDiff } from '../../bundle/diff.ts'
import { summarizeFileDiff } from '../changes-summary.ts'
import type { FileChangeRisk } from '../risk.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { diffHeaderMarkdown, diffHunksMarkdown } from './changes-markdown.ts'
import {
  joinTextBlocksWithinLimit,
  countTextBlocksWithinLimit,
  maxTruncationNoteChars,
  formatTruncationNote,
} from './size-limits.ts'
import {
  truncateTextWithOmittedCount,
  formatThousands,
  formatTrustedTextAsMarkdown,
  truncatedMarkdownCodeSpan,
} from './markdown.ts'

/** Limit for one diff. The artifact has longer ones in full. */
const maxDiffChars = 6000
const maxLineChars = 300
const maxHostNames = 24
const maxNotes = 8

type RiskLookup = (diff: FileDiff) => FileChangeRisk

/**
 * Shows new and changed files in at most `maxChars` characters. A file whose diff does not fit is listed without it.
 */
export function changedFilesMarkdownSection(
  diffs: readonly FileDiff[],
  lookUpRisk: RiskLookup,
  maxChars: number,
  artifactHint: string,
): string {
  const ordered = diffs
    .filter(({ kind }) => kind !== 'removed')
    .map((diff) => ({ diff, risk: lookUpRisk(diff) }))
    .toSorted((a, b) => b.risk.weight - a.risk.weight)
  const blocks: string[] = []
  const omitted: FileDiff[] = []
  let used = maxTruncationNoteChars
  // Reserve the last fifth for file names, because knowing that a file changes matters more than one more diff.
  const maxCharsWithDiffs = maxChars * 0.8
  for (const { diff, risk } of ordered) {
    const head = diffHeader(diff, risk)
    const full = [head, truncatedDiff(diff, artifactHint)].filter((text) => text !== '').join('\n\n')
    const fitted = used + full.length + 2 <= maxCharsWithDiffs ? full : `${head} (diff ${artifactHint})`
    if (used + fitted.length + 2 > maxChars) omitted.push(diff)
    else {
      blocks.push(fitted)
      used += fitted.length + 2
    }
  }
  return [...blocks, ...(omitted.length === 0 ? [] : [omittedFilesNote(omitted, artifactHint)])].join('\n\n')
}

/** For example "… and 412 more files on 1,980 hosts: in the artifact". */
function omittedFilesNote(diffs: readonly FileDiff[], artifactHint: string): string {
  const files = sumBy(diffs, ({ hosts }) => hosts.length)
  const hosts = new Set(diffs.flatMap((diff) => diff.hosts)).size
  return formatTruncationNote(files, 'file', '').replace(
    /: $/,
    ` on ${formatThousands(hosts)} host${hosts === 1 ? '' : 's'}: ${artifactHint}`,
  )
}

function diffHeader(diff: FileDiff, { reasons, unitActions }: FileChangeRisk): string {
  const actionsText = unitActions.length === 0 ? '' : ` → ${formatFirstItems(unitActions, 4)}`
  const warning = reasons.length === 0 ? '' : ` ⚠️ ${formatFirstItems(reasons, 4, formatTrustedTextAsMarkdown)}`
  const notes = diff.notes
    .slice(0, maxNotes)
    .map((note) => truncateTextWithOmittedCount(escapeInvisibleChars(note), maxLineChars))
  const more = diff.notes.length - notes.length
  const shown = {
    ...diff,
    hosts: diff.hosts
      .slice(0, maxHostNames)
      .map((host) => truncateTextWithOmittedCount(escapeInvisibleChars(host), 80)),
    path: truncateTextWithOmittedCount(escapeInvisibleChars(diff.path), maxLineChars),
    part: truncateTextWithOmittedCount(escapeInvisibleChars(diff.part), 80),
    notes: more > 0 ? [...notes, `${more} more notes`] : notes,
  }
  return diffHeaderMarkdown(shown, { hosts: moreHosts(diff.hosts), part: `${actionsText}${warning}` })
}

/** Shows the first lines of a long diff, and the number of omitted lines. */
function truncatedDiff(diff: FileDiff, artifactHint: string): string {
  const all = diff.hunks?.split('\n').slice(0, -1) ?? []
  const texts = all.map((line) => truncateTextWithOmittedCount(escapeInvisibleChars(line), maxLineChars))
  const count = countTextBlocksWithinLimit(texts, maxDiffChars, 1)
  const hunks =
    diff.hunks === null
      ? null
      : texts
          .slice(0, count)
          .map((text) => `${text}\n`)
          .join('')
  const missing = count < all.length ? [formatTruncationNote(all.length - count, 'line', artifactHint)] : []
  return [diffHunksMarkdown({ ...diff, hunks }), ...missing].join('\n\n')
}

/**
 * Lists removed files with their line counts and unit actions, in at most `maxChars` characters. Empty if there are
 * none.
 */
export function removedFilesMarkdownSection(
  diffs: readonly FileDiff[],
  lookUpRisk: RiskLookup,
  maxChars: number,
  artifactHint: string,
): string {
  const allRemoved = diffs.filter(({ kind }) => kind === 'removed')
  const [unmanaged, removed] = [
    allRemoved.filter(isRemovedFileLeftOnHost),
    allRemoved.filter((diff) => !isRemovedFileLeftOnHost(diff)),
  ]
  const unmanagedLines = unmanaged.map(
    (diff) => `- ${truncatedMarkdownCodeSpan(diff.path, maxLineChars)} on ${formatHosts(diff.hosts)}`,
  )
  const unmanagedList = titledList(
    'Files that remain on the host but are no longer managed',
    unmanagedLines,
    maxChars / 2,
    (from) => omittedFilesNote(unmanaged.slice(from), artifactHint),
  )
  const lines = removed.map((diff) => {
    const { unitActions } = lookUpRisk(diff)
    return `- ${truncatedMarkdownCodeSpan(diff.path, maxLineChars)} ${summarizeFileDiff(diff)}, on ${formatHosts(diff.hosts)}${unitActions.length === 0 ? '' : ` → ${formatFirstItems(unitActions, 4)}`}`
  })
  const removedList = titledList('Files removed', lines, maxChars - unmanagedList.length - 2, (from) =>
    omittedFilesNote(removed.slice(from), artifactHint),
  )
  return [removedList, unmanagedList].filter((text) => text !== '').join('\n\n')
}

/** Lists the names of changed secrets, in at most `maxChars` characters. Empty if there are none. */
export function changedSecretsMarkdownSection(
  diffs: readonly FileDiff[],
  maxChars: number,
  artifactHint: string,
): string {
  const hosts = new Map<string, Set<string>>()
  for (const diff of diffs) {
    for (const note of diff.notes.filter(isSecretChangeDiffNote)) {
      const noteHosts = hosts.get(note) ?? new Set()
      for (const host of diff.hosts) noteHosts.add(host)
      hosts.set(note, noteHosts)
    }
  }
  const lines = [...hosts].map(
    ([note, noteHosts]) => `- ${formatTrustedTextAsMarkdown(note, maxLineChars)}, on ${formatHosts([...noteHosts])}`,
  )
  return titledList('Secrets', lines, maxChars, (from) =>
    formatTruncationNote(lines.length - from, 'secret', artifactHint),
  )
}

/** Lists the secrets that have no value, in at most `maxChars` characters. Empty if there are none. */
export function unsetSecretsMarkdownSection(ids: readonly string[], maxChars: number, artifactHint: string): string {
  if (ids.length === 0) return ''
  const help =
    '\n\nA deployment is refused until each has a value. Run `npx --no-install quorate secrets set NAME`, and commit `secrets.yaml` to this branch. `secrets check` says which can be generated instead.'
  const lines = ids.map((id) => `- ${truncatedMarkdownCodeSpan(id, maxLineChars)}`)
  const describeOmitted = (from: number) => formatTruncationNote(ids.length - from, 'secret', artifactHint)
  return `${titledList('Missing secrets', lines, maxChars - help.length, describeOmitted)}${help}`
}

function titledList(
  title: string,
  lines: readonly string[],
  maxChars: number,
  describeOmitted: (from: number) => string,
): string {
  const head = `#### ${title}\n\n`
  return lines.length === 0
    ? ''
    : `${head}${joinTextBlocksWithinLimit(lines, maxChars - head.length, describeOmitted, '\n')}`
}

function formatHosts(hosts: readonly string[]): string {
  const shown = hosts.slice(0, maxHostNames).map((host) => truncatedMarkdownCodeSpan(host, 80))
  return `${shown.join(' · ')}${moreHosts(hosts)}`
}

function moreHosts(hosts: readonly string[]): string {
  const more = hosts.length - maxHostNames
  return more > 0 ? ` and ${formatThousands(more)} more ${more === 1 ? 'host' : 'hosts'}` : ''
}

function formatFirstItems(texts: readonly string[], max: number, format = truncatedMarkdownCodeSpan): string {
  const shown = texts.slice(0, max).map((text) => format(text, 160))
  const more = texts.length - max
  return [...shown, ...(more > 0 ? [`and ${more} more`] : [])].join(', ')
}
