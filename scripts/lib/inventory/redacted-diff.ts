/** Shows how a host's file differs from the lab's. Unrecognized values are hidden, because they may be secrets. */
import { unifiedDiff } from '../bundle/diff.ts'
import { maskSecrets } from '../secrets/mask.ts'
import { mayContainSecret } from './secrets/detect-secrets.ts'

/**
 * Returns the lines that only the host has ("-…") or only the lab has ("+…"), with whitespace collapsed and blank lines
 * removed. Returns null if the texts differ too much or contain a private key.
 * For a setting that the lab's text does not have, only the name is shown. The values in `secrets` are masked
 * everywhere.
 */
export function redactedImportDiff(
  hostText: string,
  labText: string,
  secrets: readonly string[],
): readonly string[] | null {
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

/**
 * The name of the setting on a line, in lower case with hyphens. Null if the line starts with an address, a comment or
 * a brace.
 */
function settingName(line: string): string | null {
  const [, setting] = /^([A-Za-z][A-Za-z0-9_.-]{0,30})(?=[\s=:{]|$)/.exec(line) ?? []
  return setting?.toLowerCase().replaceAll('_', '-') ?? null
}
