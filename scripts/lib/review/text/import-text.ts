/**
 * Formats the result of `quorate import` for a terminal: first how well the lab matches the hosts, then everything else
 * that the user should know.
 */
import type { HostFileLocation } from '../../../../renderers/renderer.ts'
import { formatProblems } from '../../definition/format-problems.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { ImportFileComparison } from '../../inventory/compare-files.ts'
import { setSecretCommand } from '../../secrets/audit.ts'
import { isImportDeployable, type ImportDocument } from '../import-document.ts'
import { pluralize } from '../../plural.ts'

export function formatImportReport(report: ImportDocument, colour: boolean): string {
  const { folder, written, problems, files, disagreements, remarks, left } = report
  const parts = [
    `${folder} now has a lab of ${pluralize(written.length, 'file')}; nothing was changed on any host\n`,
    // Files that are kept as found are reported below.
    formatProblems({ problems: problems.filter(({ rule }) => rule !== 'as-found'), files: written.length }, { colour }),
    report.lab === null ? fixErrorsFirstNote : formatComparison(files),
    section(
      'The hosts disagree; the lab says what the first one says',
      disagreements.flatMap(({ what, places }) => [
        sanitizeForDisplay(what),
        ...places.map((place) => `  ${formatLocation(place)}  ${sanitizeForDisplay(place.says)}`),
      ]),
    ),
    section(
      'Not understood',
      mergeAcrossHosts(
        remarks.map((remark) => ({ ...remark, path: formatLocation({ ...remark, host: '' }), text: remark.message })),
      ),
    ),
    section(
      'Files that the lab does not write: they stay as they are',
      mergeAcrossHosts(left.map(({ host, path, why }) => ({ host, path, text: why ?? '' }))),
    ),
    formatSecrets(report.secrets),
    report.lab === null ? '' : formatSummary(report),
    `\nNext: look at ${folder}, then run "quorate check --lab ${folder}" and "quorate deploy --lab ${folder}", which only shows what it would do\n`,
  ]
  return parts.join('')
}

const fixErrorsFirstNote = '\nOnce this is fixed, "quorate deploy" shows how the lab differs from the hosts\n'

const matchLabels: readonly (readonly [ImportFileComparison['same'], string])[] = [
  ['bytes', 'the same, byte for byte'],
  ['meaning', 'the same except for comments, order or spelling'],
  ['found', 'kept as found, in as-found/: if you delete one there, the lab changes it like this'],
  ['other', 'not the same: a deployment with --adopt would change them'],
  ['absent', 'not on the hosts, which get none: take the empty one out of as-found/ to have it written'],
]

function formatComparison(files: readonly ImportFileComparison[]): string {
  const lines = matchLabels.flatMap(([kind, what]) => {
    const matching = files.filter(({ same }) => same === kind)
    if (matching.length === 0) return []
    const shown = kind === 'bytes' ? matching.filter(({ notes }) => notes.length > 0) : matching
    const texts = shown.map(({ host, path, notes, changes }) => {
      const changed = [
        ...notes,
        ...(['found', 'other'].includes(kind) ? (changes ?? ['too different to be shown']) : []),
      ]
      return { host, path, text: changed.map((line) => `\n      ${sanitizeForDisplay(line)}`).join('') }
    })
    return [
      `${pluralize(matching.length, 'file')} ${matching.length === 1 ? 'is' : 'are'} ${what}`,
      ...mergeAcrossHosts(texts).map(indent),
    ]
  })
  return section('What the lab would write, compared with what the hosts have', lines)
}

interface HostLine {
  readonly host: string
  readonly path: string
  readonly text: string
}

/** Prints a line that applies to several hosts only once. */
function mergeAcrossHosts(lines: readonly HostLine[]): readonly string[] {
  const hosts = new Map<string, string[]>()
  for (const { host, path, text } of lines) {
    const key = `${sanitizeForDisplay(path)}${text === '' || text.startsWith('\n') ? text : `  ${sanitizeForDisplay(text)}`}`
    hosts.set(key, [...(hosts.get(key) ?? []), host])
  }
  return [...hosts].map(([line, names]) => `${names.join(', ')}:${line}`)
}

function formatSecrets({ kept, unset }: ImportDocument['secrets']): string {
  const reasons = [...new Set(unset.map(({ why }) => why))]
  return section('Secrets', [
    ...(kept.length === 0 ? [] : [`encrypted in secrets.yaml: ${kept.join(', ')}`]),
    ...reasons.flatMap((why) => [
      `not written, because ${sanitizeForDisplay(why)}: the files with them are left to their hosts. To have the lab write them, delete the empty ones in as-found/ and run:`,
      ...unset
        .filter((secret) => secret.why === why)
        .map((secret) => `  ${setSecretCommand(secret.id)}   (it is in ${formatLocation(secret)})`),
    ]),
  ])
}

/** The closing summary. */
function formatSummary({ files, left, remarks }: ImportDocument): string {
  const managed = files.filter(({ same }) => same === 'bytes' || same === 'meaning')
  const kept = files.filter(({ same }) => same === 'found')
  const isKept = ({ host, path }: HostFileLocation) => kept.some((file) => file.host === host && file.path === path)
  const besides = remarks.every(isKept) ? '' : ', and what is listed under "Not understood"'
  return section('In short', [
    `from the lab: ${pluralize(managed.length, 'file')}${formatServices(managed)}`,
    `as found on the hosts, until you delete them in as-found/: ${pluralize(kept.length, 'file')}${formatServices(kept)}`,
    `left to the hosts, not looked after: ${pluralize(left.length, 'file')}${besides}`,
    isImportDeployable({ lab: '', files })
      ? 'the first deployment changes nothing on any host'
      : 'the first deployment stops for the files that are not the same',
  ])
}

function formatServices(files: readonly ImportFileComparison[]): string {
  const services = [...new Set(files.map(({ service }) => service))].toSorted()
  return services.length === 0 ? '' : ` (${services.join(', ')})`
}

function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : `\n${title}:\n${lines.map((line) => `  ${line}\n`).join('')}`
}

function indent(line: string): string {
  return `  ${line}`
}

function formatLocation({ host, path, line }: HostFileLocation): string {
  return `${host === '' ? '' : `${host}:`}${sanitizeForDisplay(path)}${line === 0 ? '' : `:${line}`}`
}
