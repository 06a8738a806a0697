/** Normalizes /etc/network/interfaces to what ifupdown2 configures, regardless of formatting (interfaces(5)). */
import { parseNetworkInterfacesFile, type IfupdownStanzaOption, type IfupdownStanza } from './parse-interfaces.ts'
import { netmaskToPrefixLength } from '../network/subnet.ts'

/** The option lines of each interface, such as "address 10.0.0.1/24". Lines with the same key keep their order. */
export type NormalizedIfupdownConfig = ReadonlyMap<string, readonly string[]>

/** The usual include of interfaces.d, which is ignored because it configures nothing itself. */
const defaultSourcePattern =
  /^(?:source \/etc\/network\/interfaces\.d\/\*|source-directory \/etc\/network\/interfaces\.d\/?)$/

/** Returns null if the file uses syntax that this function cannot interpret. */
export function normalizeIfupdownConfig(text: string): NormalizedIfupdownConfig | null {
  // Repeated spaces in a quoted string are significant.
  if (/["'][^"'\n]*[ \t]{2}/.test(text)) return null
  const all = parseNetworkInterfacesFile(text).filter(
    ({ kind, words }) => !defaultSourcePattern.test([kind, ...words].join(' ')),
  )
  const isSupported = ({ kind, words }: IfupdownStanza) =>
    isAutoStart(kind) ||
    (kind === 'iface' && (['static', 'manual', 'loopback'].includes(words[2] ?? '') || isDhcp(words)))
  if (!all.every(isSupported)) return null
  const autoStarted = new Set(all.filter(({ kind }) => isAutoStart(kind)).flatMap(({ words }) => words.map(stripAlias)))
  const linesByInterface = new Map<string, OptionLine[]>()
  for (const { kind, words, options } of all)
    if (kind === 'iface')
      linesByInterface.set(stripAlias(words[0] ?? ''), [
        ...(linesByInterface.get(stripAlias(words[0] ?? '')) ?? []),
        ...(isDhcp(words) ? [{ key: interfaceUsesDhcpMarker, value: '' }] : []),
        ...normalizeOptions(options),
      ])
  const members = new Set(
    [...linesByInterface.values()]
      .flat()
      .flatMap(({ key, value }) => (/^(?:bridge-ports|bond-slaves)$/.test(key) ? value.split(' ') : [])),
  )
  const entries = [...linesByInterface].flatMap(([name, lines]): readonly (readonly [string, readonly string[]])[] => {
    const normalized = withoutDefaults(lines).map(({ key, value }) => `${key} ${value}`.trimEnd())
    if (normalized.length === 0 && (name === 'lo' || members.has(name) || !autoStarted.has(name))) return []
    return [
      [
        name,
        autoStarted.has(name) || members.has(name) || name === 'lo'
          ? normalized
          : [...normalized, interfaceNotAutoStartedMarker],
      ],
    ]
  })
  return new Map(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

/** These two markers appear among the normalized lines, but are not ifupdown2 options. */
export const interfaceNotAutoStartedMarker = '(not at boot)'
export const interfaceUsesDhcpMarker = '(address by DHCP)'

/**
 * Starts the comments that record an interface's expected DHCP address and gateway. Rehearsal hosts use those values as
 * static settings, because they have no such DHCP server. The comments also inform people who read the file.
 */
export const dhcpLeaseCommentPrefix = '# from the DHCP server: '

/** Returns the file with DHCP replaced by the static addresses that the server would assign. */
export function replaceDhcpWithStaticAddresses(text: string): string {
  return text
    .split(/^(?=iface[ \t])/m)
    .map((stanza) =>
      stanza.includes(dhcpLeaseCommentPrefix)
        ? stanza.replace(/^(iface[ \t]+\S+[ \t]+inet)[ \t]+dhcp/, '$1 static').replaceAll(dhcpLeaseCommentPrefix, '')
        : stanza,
    )
    .join('')
}

interface OptionLine {
  readonly key: string
  readonly value: string
}

function isAutoStart(kind: string): boolean {
  return ['auto', 'allow-auto', 'allow-hotplug'].includes(kind)
}

function isDhcp([, family, method]: readonly string[]): boolean {
  return family === 'inet' && method === 'dhcp'
}

/** An alias such as "eth0:1" is an additional address of eth0. */
function stripAlias(name: string): string {
  return name.replace(/:.*$/, '')
}

const optionAliases: Readonly<Record<string, string>> = { up: 'post-up', down: 'pre-down', slaves: 'bond-slaves' }

function normalizeOptions(options: readonly IfupdownStanzaOption[]): readonly OptionLine[] {
  const netmask = options.find(({ key }) => key === 'netmask')?.value.split(' ')[0] ?? ''
  const prefix = netmaskToPrefixLength(netmask) ?? (/^\d{1,3}$/.test(netmask) ? Number(netmask) : null)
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

/**
 * Drops options that have no effect, and sorts the rest by key. A bridge without STP forwards immediately, regardless
 * of its forward delay.
 */
function withoutDefaults(lines: readonly OptionLine[]): readonly OptionLine[] {
  const isStpOff = lines.every(({ key, value }) => key !== 'bridge-stp' || /^(?:off|no|0)$/.test(value))
  const ignoredKeys = ['bridge-ports-condone-regex', ...(isStpOff ? ['bridge-stp', 'bridge-fd'] : [])]
  return lines
    .filter(({ key }) => !ignoredKeys.includes(key))
    .toSorted((a, b) => (a.key === b.key ? 0 : a.key < b.key ? -1 : 1))
}
