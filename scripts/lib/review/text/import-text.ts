/**
 * Formats the result of `quorate import` as JSON and as text, without secret values. The text first says how well the
 * lab matches the hosts, and then everything else that the user should know.
 */
import type { ImportConflict, HostFileLocation } from '../../../../renderers/renderer.ts'
import { formatLabProblems, type Problem } from '../../definition/problem.ts'
import type { ImportFileComparison } from '../../inventory/compare-files.ts'
import type { LabImportResult } from '../../inventory/inventory.ts'
import type { SecretImportResult } from '../../inventory/encrypt-secrets.ts'
import type { UnmanagedHostFile } from '../../inventory/as-found-files.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { formatSetSecretCommandLine } from '../../secrets/audit.ts'
import { formatLabOption } from '../../secrets/add-lab-option.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { textSection } from '../lists.ts'
import { displayGuestHunks } from '../guest-diffs.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'

export interface ImportJsonOutput {
  readonly format: 1
  /** Null if the generated definition has an error. */
  readonly lab: string | null
  readonly folder: string
  /** True if everything was understood and every rendered file is identical or equivalent to the one on the host. */
  readonly isWhole: boolean
  /** Relative to `folder`. */
  readonly written: readonly string[]
  readonly problems: readonly Problem[]
  readonly files: readonly ImportFileComparison[]
  readonly left: readonly UnmanagedHostFile[]
  readonly remarks: readonly (HostFileLocation & { readonly message: string })[]
  readonly disagreements: readonly {
    readonly what: string
    readonly places: readonly (HostFileLocation & { readonly says: string })[]
  }[]
  readonly secrets: {
    readonly kept: readonly string[]
    readonly unset: readonly (HostFileLocation & { readonly id: string; readonly why: string })[]
  }
}

export function buildImportJsonOutput(
  folder: string,
  inventory: LabImportResult,
  secrets: SecretImportResult,
): ImportJsonOutput {
  const { definition, files, unmanagedFiles, remarks, disagreements, sources } = inventory
  const isSame = files.every(({ same, notes }) => same !== 'other' && notes.length === 0)
  return {
    format: 1,
    lab: definition.lab?.name ?? null,
    folder,
    isWhole: definition.lab !== null && isSame && remarks.length === 0 && disagreements.length === 0,
    written: sources.map(({ path }) => path),
    problems: definition.problems,
    files,
    left: unmanagedFiles,
    remarks: remarks.map(({ at, message }) => ({ ...at, message })),
    disagreements: disagreements.map(flattenDisagreement),
    secrets: {
      kept: secrets.encrypted,
      unset: secrets.unset.map(({ secret, why }) => ({ id: secret.id, ...secret.at, why })),
    },
  }
}

/** Whether the generated lab can be deployed for the first time without manual intervention. */
export function isImportedLabDeployable({ lab, files }: Pick<ImportJsonOutput, 'lab' | 'files'>): boolean {
  return lab !== null && files.every(({ same }) => same !== 'other')
}

function flattenDisagreement({ what, places }: ImportConflict): ImportJsonOutput['disagreements'][number] {
  return { what, places: places.map(({ at, says }) => ({ ...at, says })) }
}

const generatedValuesNote =
  '\nThe values that Proxmox VE generates stay on the guests: volume names, MAC addresses, meta, smbios1 and vmgenid.\n'

export function formatLabImportReport(report: ImportJsonOutput, colour: boolean): string {
  const { folder } = report
  return `${formatImportFindings(report, colour)}\nNext: review ${folder}, then run "quorate check --lab ${folder}" and "quorate deploy --lab ${folder}", which is a dry run\n`
}

/** The report without its next step. */
export function formatImportFindings(report: ImportJsonOutput, colour: boolean): string {
  const { folder, written, problems, files, disagreements, remarks, left } = report
  // Files that the import keeps verbatim ("as found") are reported separately below.
  const otherProblems = problems.filter(({ rule }) => rule !== 'as-found')
  const differences = disagreements.flatMap(({ what, places }) => [
    sanitizeForDisplay(what),
    ...places.map((place) => `  ${formatLocation(place)}  ${sanitizeForDisplay(place.says)}`),
  ])
  const skipped = remarks.map((each) => ({ ...each, path: formatLocation({ ...each, host: '' }), text: each.message }))
  const unmanaged = left.map(({ host, path, why }) => ({ host, path, text: why ?? '' }))
  const parts = [
    `imported a lab of ${pluralize(written.length, 'file')} into ${folder}; nothing was changed on any host\n`,
    formatLabProblems({ problems: otherProblems, files: written.length }, { colour }),
    report.lab === null ? fixErrorsFirstNote : formatComparison(files),
    textSection('Settings that differ between hosts (the lab uses the first value):', differences),
    textSection('Could not be imported:', mergeAcrossHosts(skipped)),
    textSection('Files that the lab does not manage (left unchanged):', mergeAcrossHosts(unmanaged)),
    written.some((path) => path.includes('guests/')) ? generatedValuesNote : '',
    formatSecrets(report.secrets, folder),
    report.lab === null ? '' : formatSummary(report),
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
      const diff = kind === 'found' || kind === 'other' ? (changes ?? ['the diff is too large to show']) : []
      const hunks = isGuestConfigPath(path) ? diff.map(displayGuestHunks) : diff
      return { host, path, text: [...notes, ...hunks].map((line) => `\n      ${sanitizeForDisplay(line)}`).join('') }
    })
    const heading = `${pluralize(matching.length, 'file is', 'files are')} ${what}`
    return [heading, ...mergeAcrossHosts(texts).map((line) => `  ${line}`)]
  })
  return textSection('Generated files compared with the files on the hosts:', lines)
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
  const lines = kept.length === 0 ? [] : [`encrypted in secrets.yaml: ${kept.join(', ')}`]
  for (const [why, secrets] of Map.groupBy(unset, (secret) => secret.why)) {
    lines.push(
      `not imported, because ${sanitizeForDisplay(why)}. Files that contain these secrets are not managed. To manage them, delete their empty placeholders in as-found/ and run:`,
    )
    for (const secret of secrets) {
      const command = `${formatSetSecretCommandLine(secret.id)}${formatLabOption(folder)}`
      lines.push(`  ${command}   (the value is in ${formatLocation(secret)})`)
    }
  }
  return textSection('Secrets:', lines)
}

/** The closing summary. */
function formatSummary({ files, left, remarks }: ImportJsonOutput): string {
  const managed = files.filter(({ same }) => same === 'bytes' || same === 'meaning')
  const kept = files.filter(({ same }) => same === 'found')
  const isKept = ({ host, path }: HostFileLocation) => kept.some((file) => file.host === host && file.path === path)
  const remarksNote = remarks.every(isKept) ? '' : ', plus the items under "Could not be imported"'
  return textSection('Summary:', [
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

function formatLocation({ host, path, line }: HostFileLocation): string {
  return `${host === '' ? '' : `${host}:`}${sanitizeForDisplay(path)}${line === 0 ? '' : `:${line}`}`
}
