/** What a host's files say of its interfaces, each file where the one before it names it (interfaces(5)). */
import type { RunningHost } from '../renderer.ts'
import { stanzasIn, type Stanza } from '../shared/formats/stanza.ts'

export interface PlacedStanza extends Stanza {
  readonly path: string
}

const path = '/etc/network/interfaces'
/** What Debian's installer writes. */
const usual = 'source /etc/network/interfaces.d/*'

export function stanzasOn({ files }: RunningHost): readonly PlacedStanza[] {
  const paths = Object.keys(files).toSorted()
  const read = (from: string, text: string, above: readonly string[]): readonly PlacedStanza[] =>
    stanzasIn(text).flatMap((stanza): readonly PlacedStanza[] => {
      const pattern = sourcePattern(stanza)
      if (pattern === null) return [{ ...stanza, path: from }]
      const named = paths.filter((one) => pattern.test(one) && ![from, ...above].includes(one))
      return named.flatMap((one) => read(one, files[one]?.text ?? '', [from, ...above]))
    })
  return read(path, files[path]?.text ?? usual, [])
}

/** The files that a stanza has read; null for any other stanza. Of a directory those whose names are letters, digits, "_" and "-". */
function sourcePattern({ kind, words: [place = ''] }: Stanza): RegExp | null {
  if (kind === 'source-directory') return new RegExp(`^${escaped(place.replace(/\/$/, ''))}/[A-Za-z0-9_-]+$`)
  if (kind !== 'source') return null
  const full = (place.startsWith('/') ? place : `/etc/network/${place}`).replaceAll(/\*+/g, '*')
  // Nobody writes such a pattern, and to try it could take for ever.
  if (full.split('*').length > 4) return /$^/
  return new RegExp(
    `^${escaped(full)
      .replaceAll(String.raw`\*`, '[^/]*')
      .replaceAll(String.raw`\?`, '[^/]')}$`,
  )
}

function escaped(text: string): string {
  return text.replaceAll(/[^A-Za-z0-9_/]/g, String.raw`\$&`)
}
