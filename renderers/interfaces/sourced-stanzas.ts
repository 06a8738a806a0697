/** Reads the interface stanzas of a host, and expands "source" directives in place (interfaces(5)). */
import type { RunningHost } from '../renderer.ts'
import { parseNetworkInterfacesFile, type IfupdownStanza } from '../shared/formats/parse-interfaces.ts'

export interface IfupdownStanzaWithFilePath extends IfupdownStanza {
  readonly path: string
}

const path = '/etc/network/interfaces'
/** The line that the Debian installer writes. */
const defaultSourceLine = 'source /etc/network/interfaces.d/*'

export function readHostIfupdownStanzas({ files }: RunningHost): readonly IfupdownStanzaWithFilePath[] {
  const paths = Object.keys(files).toSorted()
  const read = (from: string, text: string, ancestors: readonly string[]): readonly IfupdownStanzaWithFilePath[] =>
    parseNetworkInterfacesFile(text).flatMap((stanza): readonly IfupdownStanzaWithFilePath[] => {
      const pattern = sourcePattern(stanza)
      if (pattern === null) return [{ ...stanza, path: from }]
      const matches = paths.filter((candidate) => pattern.test(candidate) && ![from, ...ancestors].includes(candidate))
      return matches.flatMap((candidate) => read(candidate, files[candidate]?.text ?? '', [from, ...ancestors]))
    })
  return read(path, files[path]?.text ?? defaultSourceLine, [])
}

/**
 * Returns a pattern for the files that a "source" or "source-directory" stanza includes, or null for other stanzas. A
 * directory includes only names made of letters, digits, "_" and "-".
 */
function sourcePattern({ kind, words: [target = ''] }: IfupdownStanza): RegExp | null {
  if (kind === 'source-directory') return new RegExp(`^${escapeRegExp(target.replace(/\/$/, ''))}/[A-Za-z0-9_-]+$`)
  if (kind !== 'source') return null
  const full = (target.startsWith('/') ? target : `/etc/network/${target}`).replaceAll(/\*+/g, '*')
  // Ignores a path with more than three wildcards, because it is unrealistic and matching it could take very long.
  if (full.split('*').length > 4) return /$^/
  return new RegExp(
    `^${escapeRegExp(full)
      .replaceAll(String.raw`\*`, '[^/]*')
      .replaceAll(String.raw`\?`, '[^/]')}$`,
  )
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[^A-Za-z0-9_/]/g, String.raw`\$&`)
}
