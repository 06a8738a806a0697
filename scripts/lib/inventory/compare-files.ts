/** Compares the files that an imported lab renders with the files on the hosts. */
import type { ImportedSecret, EntryOwnership, RunningHost, FileContent } from '../../../renderers/renderer.ts'
import { isGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { normalizePendingGuestConfig } from '../../../renderers/shared/guests/view.ts'
import { parseSharedConfigFileEntries } from '../bundle/entries/format.ts'
import { mergeIntoSharedConfigFile } from '../bundle/entries/merge.ts'
import { fillSecretAndSerialPlaceholders } from '../bundle/fill-placeholders.ts'
import { isEquivalentConfig } from '../bundle/equivalent-config.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { formatTextWithPlaceholderNames } from '../bundle/text.ts'
import { selectSharedConfigFileFormat } from '../bundle/entries/pve-formats.ts'
import { secretSourceFromImportedSecrets, tryResolveSecretPlaceholder } from './secrets/secret-values.ts'
import { redactedImportDiff } from './redacted-diff.ts'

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
  /**
   * Lines that only the host's file has ("-…") or only the lab's ("+…"), without secrets. Null if there is no useful
   * diff.
   */
  readonly changes: readonly string[] | null
}

/** Compares every rendered file of these hosts, ordered by host and path. */
export function compareRenderedWithHostFiles(
  rendering: LabRendering,
  hosts: readonly RunningHost[],
  secrets: readonly ImportedSecret[],
): readonly ImportFileComparison[] {
  const values = secrets.map(({ value }) => value)
  return hosts.flatMap((host) => {
    const parts = rendering.hosts[host.name]?.parts ?? []
    const files = parts.flatMap(({ service, files: partFiles }) => partFiles.map((file) => ({ service, file })))
    return files
      .toSorted((a, b) => (a.file.path < b.file.path ? -1 : 1))
      .map(({ service, file }): ImportFileComparison => {
        const { path, mode, owner, store } = file
        const existing = host.files[path]
        const found =
          existing === undefined || !isGuestConfigPath(path)
            ? existing
            : { ...existing, text: normalizePendingGuestConfig(existing.text) }
        const identity = { host: host.name, path, service }
        if (found === undefined) return { ...identity, same: 'absent', notes: [], changes: null }
        const text = contentAfterDeploy(
          file.own,
          found.text,
          renderWithFoundValues(rendering.contents[file.content] ?? [], found.text, secrets),
        )
        const notes = [
          ...(store === 'disk' && mode !== found.mode ? [`mode ${found.mode} → ${mode}`] : []),
          ...(store === 'disk' && owner !== found.owner ? [`owner ${found.owner} → ${owner}`] : []),
        ]
        if (text === found.text) return { ...identity, same: 'bytes', notes, changes: null }
        const same = isEquivalentConfig(file.syntax, found.text, text) ? 'meaning' : 'other'
        return { ...identity, same, notes, changes: redactedImportDiff(found.text, text, values) }
      })
  })
}

/** The content after a deployment. A file that other programs also write keeps all their entries. */
function contentAfterDeploy(ownership: EntryOwnership | undefined, existing: string, text: string): string {
  if (ownership === undefined) return text
  const format = selectSharedConfigFileFormat(ownership)
  return mergeIntoSharedConfigFile(format, existing, new Set(), parseSharedConfigFileEntries(format, text))
}

/**
 * Fills in the secrets that were found and the serial number from the existing file. Placeholders of unknown secrets
 * remain.
 */
function renderWithFoundValues(text: FileContent, existing: string, secrets: readonly ImportedSecret[]): string {
  const values = secretSourceFromImportedSecrets(secrets)
  const serials: Record<string, number> = {}
  const pieces = text.map((piece, index) => {
    if (typeof piece === 'string') return piece
    if ('secret' in piece)
      return tryResolveSecretPlaceholder(piece, values) === null ? formatTextWithPlaceholderNames([piece]) : piece
    serials[piece.serial] = findExistingSerial(text.slice(0, index), existing)
    return piece
  })
  return fillSecretAndSerialPlaceholders(pieces, values, serials)
}

/** The number that follows the same line prefix in the existing file, or 1 if there is none. */
function findExistingSerial(before: FileContent, existing: string): number {
  const prefix = formatTextWithPlaceholderNames(before).split('\n').at(-1)?.trim() ?? ''
  const line = existing.split('\n').find((candidate) => candidate.trim().startsWith(prefix))
  return Number(/^\s*[1-9]\d{0,14}/.exec(line?.trim().slice(prefix.length) ?? '')?.[0] ?? 1)
}
