/** Parses /etc/network/interfaces of a running host (interfaces(5), with the ifupdown2 extensions). */

export interface IfupdownStanzaOption {
  /** Underscores are replaced with hyphens, because bridge_ports and bridge-ports are equivalent. */
  readonly key: string
  readonly value: string
  readonly line: number
}

export interface IfupdownStanza {
  /** The first word, such as "iface", "auto", "allow-hotplug" or "source". */
  readonly kind: string
  /** The remaining words, such as "vmbr0 inet static". */
  readonly words: readonly string[]
  readonly line: number
  readonly options: readonly IfupdownStanzaOption[]
}

/** Returns all stanzas in order, without comments. A line that ends in a backslash continues on the next line. */
export function parseNetworkInterfacesFile(text: string): readonly IfupdownStanza[] {
  const stanzas: (IfupdownStanza & { readonly options: IfupdownStanzaOption[] })[] = []
  for (const { words, line } of tokenizeLines(text)) {
    const [first = '', ...rest] = words
    const startsStanza =
      /^(?:iface|auto|mapping|vlan|template|source(?:-directory)?|no-auto-down|no-scripts|allow-\S+)$/.test(first)
    const current = stanzas.at(-1)
    if (startsStanza || current === undefined) stanzas.push({ kind: first, words: rest, line, options: [] })
    else current.options.push({ key: first.replaceAll('_', '-'), value: rest.join(' '), line })
  }
  return stanzas
}

function tokenizeLines(text: string): readonly { readonly words: readonly string[]; readonly line: number }[] {
  const lines: { words: string[]; line: number }[] = []
  let isContinued = false
  for (const [index, rawLine] of text.split('\n').entries()) {
    const line = rawLine.trim()
    if (!isContinued && (line === '' || line.startsWith('#'))) continue
    const words = line.replace(/\\$/, '').split(/\s+/).filter(Boolean)
    const last = lines.at(-1)
    if (isContinued && last !== undefined) last.words.push(...words)
    else lines.push({ words, line: index + 1 })
    isContinued = line.endsWith('\\')
  }
  return lines.filter(({ words }) => words.length > 0)
}
