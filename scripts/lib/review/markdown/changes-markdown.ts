/**
 * Formats changes for a pull request or job summary. File contents cannot escape their code block, mention a user or
 * become HTML.
 */
import {
  isRemovedFileLeftOnHost,
  isSecretChangeDiffNote,
  isSharedFileDiffNote,
  type FileDiff,
} from '../../bundle/diff.ts'
import {
  summarizeFileChangeCounts,
  summarizeFileDiff,
  describeOmittedDiff,
  foldQuoratePrograms,
  type FoldedDiffs,
} from '../changes-summary.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import type { FileChangeRisk } from '../risk.ts'
import { sumBy, unique } from '../../../../renderers/shared/collections.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { limitList } from '../lists.ts'
import {
  codeSpan,
  markdownCodeBlock,
  trustedMarkdown,
  formatThousands,
  truncatedSpan,
  joinBlocks,
  collapsedSection,
  escapeAndTruncate,
} from './markdown.ts'
import { joinWithinLimit, countWithinLimit, maxTruncationNoteChars, truncationNote, joinInline } from './size-limits.ts'
import type { SummaryItem } from './summary-markdown.ts'
import { displayGuestDiffs, type DisplayedDiff } from '../guest-diffs.ts'

/** Longer diffs are collapsed. */
const maxUnfoldedLines = 40

/** GitHub-flavoured Markdown, ending with a newline. Shows each diff once under its hosts, or "no changes". */
export function formatFileDiffsAsMarkdown(diffs: readonly FileDiff[]): string {
  const { shown, folded } = foldQuoratePrograms(diffs)
  const files = displayGuestDiffs(shown).flatMap((diff) => [diffHeaderMarkdown(diff), diffHunksMarkdown(diff)])
  return `${joinBlocks([...files, ...folded.map(foldedMarkdown), summarizeFileChangeCounts(diffs)])}\n`
}

function foldedMarkdown({ hosts, part, summary, paths }: FoldedDiffs): string {
  return `${hostsMarkdown(hosts)} &nbsp; ${summary} (${codeSpan(part)}): ${paths.map(codeSpan).join(', ')}`
}

function hostsMarkdown(hosts: readonly string[]): string {
  return hosts.map((host) => `**${codeSpan(host)}**`).join(' · ')
}

/**
 * Shows the hosts, the path, and any changes other than content. `suffixes` holds Markdown to append after the hosts
 * and after the part.
 */
function diffHeaderMarkdown(diff: FileDiff, suffixes = { hosts: '', part: '' }): string {
  const hosts = `${hostsMarkdown(diff.hosts)}${suffixes.hosts}`
  const head = `${hosts} &nbsp; ${codeSpan(diff.path)} ${summarizeFileDiff(diff)} (${codeSpan(diff.part)})${suffixes.part}`
  return [head, ...diff.notes.map(formatNote)].join('\n\n')
}

/** That a file is shared says nothing about the change. */
function formatNote(note: string): string {
  return `${isSharedFileDiffNote(note) ? '' : '⚠️ '}${trustedMarkdown(note, 400)}`
}

/** Returns the diff in a code block, or the reason why it cannot be shown. Empty if the content is unchanged. */
function diffHunksMarkdown(diff: FileDiff): string {
  if (diff.hunks === null) return describeOmittedDiff(diff)
  if (diff.hunks === '') return ''
  const lines = diff.hunks.split('\n').slice(0, -1).map(escapeInvisibleChars)
  const fenced = markdownCodeBlock('diff', lines)
  return lines.length <= maxUnfoldedLines ? fenced : collapsedSection(`${lines.length} lines`, fenced)
}

/** Limit for one diff. The artifact has longer ones in full. */
const maxDiffChars = 6000
const maxLineChars = 300
const maxHostNames = 24
const maxGuestNames = 12
const maxNotes = 8

type RiskLookup = (diff: DisplayedDiff) => FileChangeRisk

const maxShortDiff = { files: 3, lines: 10, chars: 5000 }

/** Shows only the changed lines of `diffs`. Empty unless all of them together are short enough to be open. */
export function shortDiffSection(diffs: readonly FileDiff[], lookUpRisk: RiskLookup): string {
  // The effects say what becomes of a guest that leaves the lab.
  const files = displayGuestDiffs(diffs, maxGuestNames).filter(
    ({ kind, path }) => kind !== 'removed' || !isGuestConfigPath(path),
  )
  if (files.length > maxShortDiff.files || files.some(({ hunks }) => hunks === null)) return ''
  if (sumBy(files, (diff) => listChangedLines(diff).length) > maxShortDiff.lines) return ''

  const blocks = files.map((diff) => {
    // The list above has the secrets and the risks.
    const notes = diff.notes.filter((note) => !isSecretChangeDiffNote(note) && !isSharedFileDiffNote(note))
    const header = diffHeader({ ...diff, notes }, { ...lookUpRisk(diff), reasons: [] })
    const lines = listChangedLines(diff).map((line) => escapeAndTruncate(line, maxLineChars))
    return lines.length === 0 ? header : `${header}\n${markdownCodeBlock('diff', lines)}`
  })
  const text = joinBlocks(blocks)
  return text.length > maxShortDiff.chars ? '' : text
}

function listChangedLines({ kind, hunks }: FileDiff): readonly string[] {
  return kind === 'removed' ? [] : (hunks ?? '').split('\n').filter((line) => /^[-+\\]/.test(line))
}

/**
 * Shows new and changed files, riskiest first, in at most `maxChars` characters. A file whose diff does not fit is
 * listed without it.
 */
export function changedFilesSection(
  diffs: readonly FileDiff[],
  lookUpRisk: RiskLookup,
  maxChars: number,
  artifactHint: string,
): string {
  const ordered = displayGuestDiffs(diffs, maxGuestNames)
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
    const full = joinBlocks([head, truncatedDiff(diff, artifactHint)])
    const fitted = used + full.length + 2 <= maxCharsWithDiffs ? full : `${head} (diff ${artifactHint})`
    if (used + fitted.length + 2 > maxChars) omitted.push(...(diff.originals ?? [diff]))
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
  const where = ` on ${formatThousands(hosts)} ${inflect(hosts, 'host')}: ${artifactHint}`
  return truncationNote(files, 'file', '').replace(/: $/, where)
}

function diffHeader(diff: DisplayedDiff, risk: FileChangeRisk): string {
  const reasons = risk.reasons.map((reason) => trustedMarkdown(reason, 160))
  const risks = reasons.length === 0 ? '' : ` · ${limitList(reasons, 4).join(', ')}`
  const notes = diff.notes.map((note) => escapeAndTruncate(note, maxLineChars))
  const shown = {
    ...diff,
    hosts: diff.hosts.slice(0, maxHostNames).map((host) => escapeAndTruncate(host, 80)),
    path: escapeAndTruncate(diff.path, maxLineChars),
    part: escapeAndTruncate(diff.part, diff.originals === undefined ? 80 : maxLineChars),
    notes: limitList(notes, maxNotes, (more) => `${more} more notes`),
  }
  return diffHeaderMarkdown(shown, { hosts: moreHosts(diff.hosts), part: `${formatUnitActions(risk)}${risks}` })
}

function formatUnitActions({ unitActions }: FileChangeRisk): string {
  const actions = unitActions.map((action) => truncatedSpan(action, 160))
  return actions.length === 0 ? '' : ` → ${limitList(actions, 4).join(', ')}`
}

/** Shows the first lines of a long diff, and the number of omitted lines. */
function truncatedDiff(diff: FileDiff, artifactHint: string): string {
  if (diff.hunks === null) return diffHunksMarkdown(diff)
  const rawLines = diff.hunks.split('\n').slice(0, -1)
  const lines = rawLines.map((line) => escapeAndTruncate(line, maxLineChars))
  const count = countWithinLimit(lines, maxDiffChars, 1)
  const shown = diffHunksMarkdown({ ...diff, hunks: [...lines.slice(0, count), ''].join('\n') })
  return count === lines.length ? shown : `${shown}\n\n${truncationNote(lines.length - count, 'line', artifactHint)}`
}

/** Lists removed files with their line counts and unit actions, in at most `maxChars` characters. */
export function removedFilesSection(
  diffs: readonly FileDiff[],
  lookUpRisk: RiskLookup,
  maxChars: number,
  artifactHint: string,
): string {
  const list = (title: string, files: readonly FileDiff[], limit: number, describe: (diff: FileDiff) => string) => {
    const head = `#### ${title}\n\n`
    const lines = files.map((diff) => `- ${truncatedSpan(diff.path, maxLineChars)} ${describe(diff)}`)
    const describeOmitted = (from: number) => omittedFilesNote(files.slice(from), artifactHint)
    return lines.length === 0 ? '' : `${head}${joinWithinLimit(lines, limit - head.length, describeOmitted, '\n')}`
  }
  const left = diffs.filter((diff) => diff.kind === 'removed' && isRemovedFileLeftOnHost(diff))
  const leftTitle = 'Files that remain on the host but are no longer managed'
  const leftList = list(leftTitle, left, maxChars / 2, ({ hosts }) => `on ${formatHosts(hosts)}`)
  const removed = diffs.filter((diff) => diff.kind === 'removed' && !isRemovedFileLeftOnHost(diff))
  const describeRemoved = (diff: FileDiff) =>
    `${summarizeFileDiff(diff)}, on ${formatHosts(diff.hosts)}${formatUnitActions(lookUpRisk(diff))}`
  return joinBlocks([list('Files removed', removed, maxChars - leftList.length - 2, describeRemoved), leftList])
}

/** Names the changed secrets. Those with the same hosts share an item. */
export function listChangedSecretItems(diffs: readonly FileDiff[], artifactHint: string): readonly SummaryItem[] {
  const changes = diffs.flatMap(({ notes, hosts }) =>
    notes.filter(isSecretChangeDiffNote).map((note) => ({ note, hosts })),
  )
  const secrets = [...Map.groupBy(changes, ({ note }) => note)].map(([note, same]) => ({
    text: trustedMarkdown(note, maxLineChars),
    hosts: formatHosts(unique(same.flatMap((change) => change.hosts))),
  }))
  return [...Map.groupBy(secrets, ({ hosts }) => hosts)].map(([hosts, same]) => {
    const texts = same.map(({ text }) => text)
    return { rank: 'access', text: `On ${hosts}: ${joinInline(texts, '; ', 'secret', artifactHint)}` }
  })
}

/** One item for the secrets that have no value, or none. */
export function listUnsetSecretItems(ids: readonly string[], artifactHint: string): readonly SummaryItem[] {
  if (ids.length === 0) return []
  const names = ids.map((id) => truncatedSpan(id, maxLineChars))
  const help =
    'Nothing is deployed until you run `npx --no-install quorate secrets set NAME` and commit `secrets.yaml`. `secrets check` says which can be generated.'
  const text = `⚠️ **Missing secrets:** ${joinInline(names, ', ', 'secret', artifactHint)}. ${help}`
  return [{ rank: 'notice', text }]
}

function formatHosts(hosts: readonly string[]): string {
  const shown = hosts.slice(0, maxHostNames).map((host) => truncatedSpan(host, 80))
  return `${shown.join(' · ')}${moreHosts(hosts)}`
}

function moreHosts(hosts: readonly string[]): string {
  const more = hosts.length - maxHostNames
  return more > 0 ? ` and ${formatThousands(more)} more ${inflect(more, 'host')}` : ''
}
