/**
 * Formats the result of `quorate import` for a terminal: first how well the lab matches the hosts, then everything else
 * that the user should know.
 */
import type { HostFileLocation } from '../../../../renderers/renderer.ts'
import { formatLabProblemsForTerminal } from '../../definition/format-problems.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { ImportFileComparison } from '../../inventory/compare-files.ts'
import { formatSetSecretCommandLine } from '../../secrets/audit.ts'
import { isImportedLabDeployable, type ImportJsonOutput } from '../import-document.ts'
import { formatLabOption } from '../../secrets/first-recipient.ts'
import { pluralize, inflect } from '../../../../renderers/shared/words.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

const generatedValuesNote =
  '\nThe values that Proxmox VE generates stay on the guests: volume names, MAC addresses, meta, smbios1 and vmgenid.\n'

export function formatLabImportReport(report: ImportJsonOutput, colour: boolean): string {
  const { folder, written, problems, files, disagreements, remarks, left } = report
  const parts = [
    `imported a lab of ${pluralize(written.length, 'file')} into ${folder}; nothing was changed on any host\n`,
    // Files that the import keeps verbatim ("as found") are reported separately below.
    formatLabProblemsForTerminal(
      { problems: problems.filter(({ rule }) => rule !== 'as-found'), files: written.length },
      { colour },
    ),
    report.lab === null ? fixErrorsFirstNote : formatComparison(files),
    section(
      'Settings that differ between hosts (the lab uses the first value)',
      disagreements.flatMap(({ what, places }) => [
        sanitizeForDisplay(what),
        ...places.map((place) => `  ${formatLocation(place)}  ${sanitizeForDisplay(place.says)}`),
      ]),
    ),
    section(
      'Could not be imported',
      mergeAcrossHosts(
        remarks.map((remark) => ({ ...remark, path: formatLocation({ ...remark, host: '' }), text: remark.message })),
      ),
    ),
    section(
      'Files that the lab does not manage (left unchanged)',
      mergeAcrossHosts(left.map(({ host, path, why }) => ({ host, path, text: why ?? '' }))),
    ),
    written.some((path) => path.includes('guests/')) ? generatedValuesNote : '',
    formatSecrets(report.secrets, folder),
    report.lab === null ? '' : formatSummary(report),
    `\nNext: review ${folder}, then run "quorate check --lab ${folder}" and "quorate deploy --lab ${folder}", which is a dry run\n`,
  ]
  return parts.join('')
}

const fixErrorsFirstNote = '\nAfter you fix these errors, "quorate deploy" shows how the lab differs from the hosts\n'

const matchLabels: readonly (readonly [ImportFileComparison['same'], string])[] = [
  ['bytes', 'identical'],
  ['meaning', 'identical except for comments, order or formatting'],
  ['found', 'kept unchanged in as-found/; if you delete one there, the lab makes these changes'],
  ['other', 'different; a deployment with --adopt would make these changes'],
  ['absent', 'not on the hosts and will not be created; to create one, delete its empty placeholder in as-found/'],
]

function formatComparison(files: readonly ImportFileComparison[]): string {
  const lines = matchLabels.flatMap(([kind, what]) => {
    const matching = files.filter(({ same }) => same === kind)
    if (matching.length === 0) return []
    const shown = kind === 'bytes' ? matching.filter(({ notes }) => notes.length > 0) : matching
    const texts = shown.map(({ host, path, notes, changes }) => {
      const changed = [
        ...notes,
        ...(['found', 'other'].includes(kind) ? (changes ?? ['the diff is too large to show']) : []),
      ]
      return { host, path, text: changed.map((line) => `\n      ${sanitizeForDisplay(line)}`).join('') }
    })
    return [
      `${pluralize(matching.length, 'file')} ${inflect(matching, 'is', 'are')} ${what}`,
      ...mergeAcrossHosts(texts).map(indent),
    ]
  })
  return section('Generated files compared with the files on the hosts', lines)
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

function formatSecrets({ kept, unset }: ImportJsonOutput['secrets'], folder: string): string {
  const reasons = unique(unset.map(({ why }) => why))
  return section('Secrets', [
    ...(kept.length === 0 ? [] : [`encrypted in secrets.yaml: ${kept.join(', ')}`]),
    ...reasons.flatMap((why) => [
      `not imported, because ${sanitizeForDisplay(why)}. Files that contain these secrets are not managed. To manage them, delete their empty placeholders in as-found/ and run:`,
      ...unset
        .filter((secret) => secret.why === why)
        .map(
          (secret) =>
            `  ${formatSetSecretCommandLine(secret.id)}${formatLabOption(folder)}   (the value is in ${formatLocation(secret)})`,
        ),
    ]),
  ])
}

/** The closing summary. */
function formatSummary({ files, left, remarks }: ImportJsonOutput): string {
  const managed = files.filter(({ same }) => same === 'bytes' || same === 'meaning')
  const kept = files.filter(({ same }) => same === 'found')
  const isKept = ({ host, path }: HostFileLocation) => kept.some((file) => file.host === host && file.path === path)
  const remarksNote = remarks.every(isKept) ? '' : ', plus the items under "Could not be imported"'
  return section('Summary', [
    `generated from the lab: ${pluralize(managed.length, 'file')}${formatServices(managed)}`,
    `kept unchanged until you delete them from as-found/: ${pluralize(kept.length, 'file')}${formatServices(kept)}`,
    `not managed: ${pluralize(left.length, 'file')}${remarksNote}`,
    isImportedLabDeployable({ lab: '', files })
      ? 'the first deployment will not change any host'
      : 'the first deployment will stop, because some files differ',
  ])
}

function formatServices(files: readonly ImportFileComparison[]): string {
  const services = unique(files.map(({ service }) => service)).toSorted()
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
