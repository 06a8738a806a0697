/** /etc/network/interfaces as a running host has it (interfaces(5), and what ifupdown2 adds). */

export interface Option {
  /** With hyphens: bridge_ports and bridge-ports are one. */
  readonly key: string
  readonly value: string
  readonly line: number
}

export interface Stanza {
  /** "iface", "auto", "allow-hotplug", "source", … */
  readonly kind: string
  /** What stands behind it: "vmbr0 inet static". */
  readonly words: readonly string[]
  readonly line: number
  readonly options: readonly Option[]
}

/** All of them in order; comments are left out. Lines that end in a backslash go on in the next. */
export function stanzasIn(text: string): readonly Stanza[] {
  const stanzas: (Stanza & { readonly options: Option[] })[] = []
  for (const { words, line } of wordsIn(text)) {
    const [first = '', ...rest] = words
    const isNew = /^(?:iface|auto|mapping|vlan|template|source(?:-directory)?|no-auto-down|no-scripts|allow-\S+)$/.test(
      first,
    )
    const current = stanzas.at(-1)
    if (isNew || current === undefined) stanzas.push({ kind: first, words: rest, line, options: [] })
    else current.options.push({ key: first.replaceAll('_', '-'), value: rest.join(' '), line })
  }
  return stanzas
}

function wordsIn(text: string): readonly { readonly words: readonly string[]; readonly line: number }[] {
  const found: { words: string[]; line: number }[] = []
  let goesOn = false
  for (const [index, whole] of text.split('\n').entries()) {
    const line = whole.trim()
    if (!goesOn && (line === '' || line.startsWith('#'))) continue
    const words = line.replace(/\\$/, '').split(/\s+/).filter(Boolean)
    const last = found.at(-1)
    if (goesOn && last !== undefined) last.words.push(...words)
    else found.push({ words, line: index + 1 })
    goesOn = line.endsWith('\\')
  }
  return found.filter(({ words }) => words.length > 0)
}
