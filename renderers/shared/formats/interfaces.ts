/**
 * Parses /etc/network/interfaces, and normalizes it to what ifupdown2 configures, regardless of formatting
 * (interfaces(5), with the ifupdown2 extensions).
 */
import { netmaskToPrefixLength } from '../network/subnet.ts'
import { compareStrings } from '../collections.ts'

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

/** The option lines of each interface, such as "address 10.0.0.1/24". Lines with the same key keep their order. */
export type NormalizedIfupdownConfig = ReadonlyMap<string, readonly string[]>

type OptionLine = Omit<IfupdownStanzaOption, 'line'>

/** These two markers appear among the normalized lines, but are not ifupdown2 options. */
export const interfaceNotAutoStartedMarker = '(not at boot)'
export const interfaceUsesDhcpMarker = '(address by DHCP)'

/** The usual include of interfaces.d, which is ignored because it configures nothing itself. */
const defaultSourcePattern =
  /^(?:source \/etc\/network\/interfaces\.d\/\*|source-directory \/etc\/network\/interfaces\.d\/?)$/

/** Returns null if the file uses syntax that this function cannot interpret. */
export function normalizeIfupdownConfig(text: string): NormalizedIfupdownConfig | null {
  // Repeated spaces in a quoted string are significant.
  if (/["'][^"'\n]*[ \t]{2}/.test(text)) return null
  const autoStarted = new Set<string>()
  const linesByInterface = new Map<string, OptionLine[]>()
  for (const { kind, words, options } of parseNetworkInterfacesFile(text)) {
    if (defaultSourcePattern.test([kind, ...words].join(' '))) continue
    if (['auto', 'allow-auto', 'allow-hotplug'].includes(kind)) {
      for (const word of words) autoStarted.add(stripAlias(word))
      continue
    }
    const [name = '', family, method = ''] = words
    const isDhcp = family === 'inet' && method === 'dhcp'
    if (kind !== 'iface' || !(isDhcp || ['static', 'manual', 'loopback'].includes(method))) return null
    const lines = linesByInterface.get(stripAlias(name)) ?? []
    if (isDhcp) lines.push({ key: interfaceUsesDhcpMarker, value: '' })
    linesByInterface.set(stripAlias(name), [...lines, ...normalizeOptions(options)])
  }
  return formatInterfaces(linesByInterface, autoStarted)
}

/** An alias such as "eth0:1" is an additional address of eth0. */
function stripAlias(name: string): string {
  return name.replace(/:.*$/, '')
}

const optionAliases: Readonly<Record<string, string>> = { up: 'post-up', down: 'pre-down', slaves: 'bond-slaves' }

function normalizeOptions(options: readonly IfupdownStanzaOption[]): readonly OptionLine[] {
  const netmask = options.find(({ key }) => key === 'netmask')?.value.split(' ')[0] ?? ''
  const prefix = netmaskToPrefixLength(netmask)
  return options.flatMap(({ key, value }): readonly OptionLine[] => {
    const [first = ''] = value.split(' ')
    // Netmask, network and broadcast are derived from the address.
    if (['netmask', 'network', 'broadcast'].includes(key)) return []
    if (key === 'address')
      return [{ key, value: first.includes('/') ? first : `${first}/${prefix ?? (first.includes(':') ? 128 : 32)}` }]
    if (key === 'gateway') return [{ key, value: first }]
    if (key === 'bridge-ports') return [{ key, value: value === '' ? 'none' : value.split(' ').toSorted().join(' ') }]
    return [{ key: optionAliases[key] ?? key, value }]
  })
}

/** Leaves out an interface without options, unless only its own "auto" line brings it up. */
function formatInterfaces(byName: Map<string, OptionLine[]>, autoStarted: Set<string>): NormalizedIfupdownConfig {
  const portLines = [...byName.values()].flat().filter(({ key }) => /^(?:bridge-ports|bond-slaves)$/.test(key))
  const alwaysUp = new Set(['lo', ...portLines.flatMap(({ value }) => value.split(' '))])
  const config = new Map<string, readonly string[]>()
  for (const name of [...byName.keys()].toSorted()) {
    const lines = withoutDefaults(byName.get(name)!).map(({ key, value }) => `${key} ${value}`.trimEnd())
    if (lines.length === 0 && (alwaysUp.has(name) || !autoStarted.has(name))) continue
    if (!alwaysUp.has(name) && !autoStarted.has(name)) lines.push(interfaceNotAutoStartedMarker)
    config.set(name, lines)
  }
  return config
}

/**
 * Drops options that have no effect, and sorts the rest by key. A bridge without STP forwards immediately, regardless
 * of its forward delay.
 */
function withoutDefaults(lines: readonly OptionLine[]): readonly OptionLine[] {
  const isStpOff = lines.every(({ key, value }) => key !== 'bridge-stp' || /^(?:off|no|0)$/.test(value))
  const ignoredKeys = ['bridge-ports-condone-regex', ...(isStpOff ? ['bridge-stp', 'bridge-fd'] : [])]
  return lines.filter(({ key }) => !ignoredKeys.includes(key)).toSorted((a, b) => compareStrings(a.key, b.key))
}

/**
 * Starts the comments that record an interface's expected DHCP address and gateway. Rehearsal hosts use those values as
 * static settings, because they have no such DHCP server. The comments also inform people who read the file.
 */
export const dhcpLeaseCommentPrefix = '# from the DHCP server: '

/** Returns the file with DHCP replaced by the static addresses that the server would assign. */
export function replaceDhcpWithStaticAddresses(text: string): string {
  const stanzas = text.split(/^(?=iface[ \t])/m).map((stanza) => {
    if (!stanza.includes(dhcpLeaseCommentPrefix)) return stanza
    return stanza.replace(/^(iface[ \t]+\S+[ \t]+inet)[ \t]+dhcp/, '$1 static').replaceAll(dhcpLeaseCommentPrefix, '')
  })
  return stanzas.join('')
}
