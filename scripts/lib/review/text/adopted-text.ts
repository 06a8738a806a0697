/**
 * Lists files that a deployment leaves unchanged, either because they were there before quorate or because the lab no
 * longer has them.
 */
import { describeLeftoverFile } from '../../bundle/leftover-files.ts'
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import type { AdoptedExistingFile } from '../../hosts/state/adopted.ts'
import type { DeployOutcome } from '../../engine/outcome.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'

const matchLabels = { bytes: 'identical', meaning: 'equivalent' } as const

/** Returns a blank line, a heading and one line per file. Empty if there are none. */
export function formatAdoptedHostFileList(adopted: readonly AdoptedExistingFile[]): string {
  if (adopted.length === 0) return ''
  const width = Math.max(...adopted.map(({ host }) => host.length))
  const lines = adopted.map(
    ({ host, path, equal }) =>
      `  ${host.padEnd(width)}  ${matchLabels[equal].padEnd(10)}  ${escapeInvisibleChars(path)}\n`,
  )
  return `\nthese files are already on the hosts and are kept unchanged, so they cause no restart:\n${lines.join('')}`
}

type LeftFiles = NonNullable<DeployOutcome['left']>

/** Lists the files that quorate no longer manages, after a blank line. */
export function formatNoLongerManagedFiles(files: LeftFiles): string {
  const warnings = describeFilesStillInEffect(files).map((text) => `\nwarning: ${text}\n`)
  return `${formatNeededFiles(files.filter(({ command }) => command === undefined))}${warnings.join('')}`
}

/** One line for each of the user's files that is still in effect, with its hosts and the command that removes it. */
export function describeFilesStillInEffect(files: LeftFiles): readonly string[] {
  const activeFiles = files.filter(({ command }) => command !== undefined)
  return [...groupByKey(activeFiles, ({ path }) => path)].map(([path, pathFiles]) =>
    escapeInvisibleChars(describeLeftoverFile(path, pathFiles.map(({ host }) => host).join(', '))),
  )
}

function formatNeededFiles(files: LeftFiles): string {
  if (files.length === 0) return ''
  const width = Math.max(...files.map(({ host }) => host.length))
  const lines = files.map(({ host, path }) => `  ${host.padEnd(width)}  ${escapeInvisibleChars(path)}\n`)
  return `\nquorate no longer manages these files, but leaves them in place because the hosts may need them:\n${lines.join('')}`
}
