/** Compares the files that an imported lab renders with the files on the hosts. */
import type {
  ImportedSecret,
  EntryOwnership,
  RunningHost,
  FileContent,
  SecretPlaceholder,
} from '../../../renderers/renderer.ts'
import { isGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { normalizePendingGuestConfig } from '../../../renderers/shared/guests/view.ts'
import { parseSharedEntries } from '../bundle/entries/format.ts'
import { mergeIntoSharedFile } from '../bundle/entries/merge.ts'
import { fillPlaceholders, type SecretValueProvider } from '../bundle/fill-placeholders.ts'
import { isEquivalentConfig } from '../bundle/equivalent-config.ts'
import type { LabRendering, PartManifest, FileManifest } from '../bundle/rendering.ts'
import { formatWithPlaceholders } from '../bundle/text.ts'
import { selectEntryFormat } from '../bundle/entries/pve-formats.ts'
import { createSecretSource } from '../secrets/sources.ts'
import { unifiedDiff } from '../bundle/diff.ts'
import { maskSecrets } from '../secrets/mask.ts'
import { mayContainSecret } from './detect-secrets.ts'

export interface ImportFileComparison {
  readonly host: string
  readonly path: string
  readonly service: string
  /**
   * - bytes: the files are identical.
   * - meaning: only comments, order or spelling differ.
   * - found: the lab keeps the host's file verbatim.
   * - other: the settings differ.
   * - absent: the host has no such file.
   */
  readonly same: 'bytes' | 'meaning' | 'found' | 'other' | 'absent'
  /** Differences in metadata, such as "mode 0600 → 0644". */
  readonly notes: readonly string[]
  /** Lines that only the host ("-…") or only the lab ("+…") has, without secrets. Null without a useful diff. */
  readonly changes: readonly string[] | null
}

export interface RenderedFile {
  readonly host: RunningHost
  readonly part: PartManifest
  readonly file: FileManifest
  readonly content: FileContent
}

type Secrets = readonly ImportedSecret[]

/** Compares every rendered file of the host, ordered by path. */
export function compareFiles(rendering: LabRendering, host: RunningHost, secrets: Secrets): ImportFileComparison[] {
  const files = listRenderedFiles(rendering, host).toSorted((a, b) => (a.file.path < b.file.path ? -1 : 1))
  return files.map((file) => compareFile(file, secrets))
}

export function listRenderedFiles({ hosts, contents }: LabRendering, host: RunningHost): readonly RenderedFile[] {
  const parts = hosts[host.name]?.parts ?? []
  return parts.flatMap((part) =>
    part.files.map((file) => ({ host, part, file, content: contents[file.content] ?? [] })),
  )
}

function compareFile({ host, part, file, content }: RenderedFile, secrets: Secrets): ImportFileComparison {
  const { path, mode, owner, store } = file
  const found = host.files[path]
  const identity = { host: host.name, path, service: part.service }
  if (found === undefined) return { ...identity, same: 'absent', notes: [], changes: null }
  const before = isGuestConfigPath(path) ? normalizePendingGuestConfig(found.text) : found.text
  const after = contentAfterDeploy(file.own, before, renderWithFoundValues(content, before, secrets))
  const notes: string[] = []
  if (store === 'disk' && mode !== found.mode) notes.push(`mode ${found.mode} → ${mode}`)
  if (store === 'disk' && owner !== found.owner) notes.push(`owner ${found.owner} → ${owner}`)
  if (after === before) return { ...identity, same: 'bytes', notes, changes: null }
  const same = isEquivalentConfig(file.syntax, before, after) ? 'meaning' : 'other'
  const values = secrets.map(({ value }) => value)
  return { ...identity, same, notes, changes: redactedDiff(before, after, values) }
}

/** The content after a deployment. A file that other programs also write keeps all their entries. */
function contentAfterDeploy(ownership: EntryOwnership | undefined, existing: string, text: string): string {
  if (ownership === undefined) return text
  const format = selectEntryFormat(ownership)
  return mergeIntoSharedFile(format, existing, new Set(), parseSharedEntries(format, text))
}

/** Fills in the secrets that were found and the existing serial number. Placeholders of unknown secrets remain. */
function renderWithFoundValues(text: FileContent, existing: string, secrets: Secrets): string {
  const values = importedSecretSource(secrets)
  const serials: Record<string, number> = {}
  const pieces = text.map((piece, index) => {
    if (typeof piece === 'string') return piece
    if ('base64' in piece) return formatWithPlaceholders([piece])
    if ('secret' in piece) return resolvePlaceholder(piece, values) === null ? formatWithPlaceholders([piece]) : piece
    serials[piece.serial] = findExistingSerial(text.slice(0, index), existing)
    return piece
  })
  return fillPlaceholders(pieces, values, serials)
}

/** Wraps the plaintext secrets found on the hosts so that they can fill placeholders. */
export function importedSecretSource(secrets: readonly ImportedSecret[]): SecretValueProvider {
  return createSecretSource((id) => secrets.find((secret) => secret.id === id)?.value ?? '')
}

/** The value for a placeholder; null if the secret is unknown or not valid there. */
export function resolvePlaceholder(placeholder: SecretPlaceholder, values: SecretValueProvider): string | null {
  try {
    return fillPlaceholders([placeholder], values, {}) || null
  } catch {
    return null
  }
}

/** The number that follows the same line prefix in the existing file, or 1 if there is none. */
function findExistingSerial(before: FileContent, existing: string): number {
  const prefix = formatWithPlaceholders(before).split('\n').at(-1)?.trim() ?? ''
  const line = existing.split('\n').find((candidate) => candidate.trim().startsWith(prefix))
  return Number(/^\s*[1-9]\d{0,14}/.exec(line?.trim().slice(prefix.length) ?? '')?.[0] ?? 1)
}

/**
 * Returns the lines that only the host has ("-…") or only the lab has ("+…"), with whitespace collapsed and blank lines
 * removed. Returns null if the texts differ too much or contain a private key.
 * For a setting that the lab's text does not have, only the name is shown, because its value may be a secret. The
 * values in `secrets` are masked everywhere.
 */
function redactedDiff(hostText: string, labText: string, secrets: readonly string[]): readonly string[] | null {
  if (/PRIVATE KEY/.test(hostText + labText)) return null
  const wanted = normalizeLines(labText).filter((line) => !/^#(?!!)/.test(line))
  const knownSettings = new Set(wanted.map(settingName))
  const text = (lines: readonly string[]) => lines.map((line) => `${line}\n`).join('')
  const hunks = unifiedDiff(text(normalizeLines(hostText)), text(wanted), 0)
  if (hunks === null) return null
  const changed = hunks.split('\n').filter((line) => /^[-+]/.test(line))
  const shown = changed.map((line) => (line.startsWith('-') ? `-${redactLine(line.slice(1), knownSettings)}` : line))
  return maskSecrets(shown.join('\n'), secrets).split('\n')
}

function normalizeLines(text: string): readonly string[] {
  const lines = text.split('\n').map((line) => line.trim().replaceAll(/\s+/g, ' '))
  return lines.filter((line) => line !== '')
}

function redactLine(line: string, knownSettings: ReadonlySet<string | null>): string {
  const setting = settingName(line)
  const isPlain = setting === null ? !/[A-Za-z0-9+/=]{20}/.test(line) : knownSettings.has(setting)
  return isPlain && !mayContainSecret(line) ? line : `${setting ?? ''} … (the rest is not shown)`.trimStart()
}

/** In lower case with hyphens. Null if the line starts with an address, a comment or a brace. */
function settingName(line: string): string | null {
  const [, setting] = /^([A-Za-z][A-Za-z0-9_.-]{0,30})(?=[\s=:{]|$)/.exec(line) ?? []
  return setting?.toLowerCase().replaceAll('_', '-') ?? null
}
