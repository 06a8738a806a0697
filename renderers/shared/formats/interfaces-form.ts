/** /etc/network/interfaces in one form: what ifupdown2 sets up, however it is written (interfaces(5)). */
import { stanzasIn, type Option, type Stanza } from './stanza.ts'
import { prefixOfNetmask } from '../network/subnet.ts'

/** Lines of each interface, by its name: "address 10.0.0.1/24". Those with the same key are in their order. */
export type InterfacesForm = ReadonlyMap<string, readonly string[]>

/** What people have in it although nothing follows from it. */
const source = /^(?:source \/etc\/network\/interfaces\.d\/\*|source-directory \/etc\/network\/interfaces\.d\/?)$/

/** Null where it says more than this can tell. */
export function interfacesForm(text: string): InterfacesForm | null {
  // Blanks in a string say something.
  if (/["'][^"'\n]*[ \t]{2}/.test(text)) return null
  const all = stanzasIn(text).filter(({ kind, words }) => !source.test([kind, ...words].join(' ')))
  const isKnown = ({ kind, words }: Stanza) =>
    isUp(kind) || (kind === 'iface' && (['static', 'manual', 'loopback'].includes(words[2] ?? '') || isLeased(words)))
  if (!all.every(isKnown)) return null
  const up = new Set(all.filter(({ kind }) => isUp(kind)).flatMap(({ words }) => words.map(baseOf)))
  const found = new Map<string, Line[]>()
  for (const { kind, words, options } of all)
    if (kind === 'iface')
      found.set(baseOf(words[0] ?? ''), [
        ...(found.get(baseOf(words[0] ?? '')) ?? []),
        ...(isLeased(words) ? [{ key: byDhcp, value: '' }] : []),
        ...linesOf(options),
      ])
  const members = new Set(
    [...found.values()]
      .flat()
      .flatMap(({ key, value }) => (/^(?:bridge-ports|bond-slaves)$/.test(key) ? value.split(' ') : [])),
  )
  const said = [...found].flatMap(([name, lines]): readonly (readonly [string, readonly string[]])[] => {
    const own = withoutUsual(lines).map(({ key, value }) => `${key} ${value}`.trimEnd())
    if (own.length === 0 && (name === 'lo' || members.has(name) || !up.has(name))) return []
    return [[name, up.has(name) || members.has(name) || name === 'lo' ? own : [...own, notAtBoot]]]
  })
  return new Map(said.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

/** No options of ifupdown2's. */
export const notAtBoot = '(not at boot)'
export const byDhcp = '(address by DHCP)'

/** In a stanza of ours before what the DHCP server gives: for whoever reads it, and for copies of the host that have no such server. */
export const leasedMark = '# from the DHCP server: '

/** The same file with the addresses in it that a DHCP server would give. */
export function withFixedAddresses(text: string): string {
  return text
    .split(/^(?=iface[ \t])/m)
    .map((stanza) =>
      stanza.includes(leasedMark)
        ? stanza.replace(/^(iface[ \t]+\S+[ \t]+inet)[ \t]+dhcp/, '$1 static').replaceAll(leasedMark, '')
        : stanza,
    )
    .join('')
}

interface Line {
  readonly key: string
  readonly value: string
}

function isUp(kind: string): boolean {
  return ['auto', 'allow-auto', 'allow-hotplug'].includes(kind)
}

function isLeased([, family, method]: readonly string[]): boolean {
  return family === 'inet' && method === 'dhcp'
}

/** "eth0:1" is another address of eth0. */
function baseOf(name: string): string {
  return name.replace(/:.*$/, '')
}

const otherNames: Readonly<Record<string, string>> = { up: 'post-up', down: 'pre-down', slaves: 'bond-slaves' }

function linesOf(options: readonly Option[]): readonly Line[] {
  const netmask = options.find(({ key }) => key === 'netmask')?.value.split(' ')[0] ?? ''
  const prefix = prefixOfNetmask(netmask) ?? (/^\d{1,3}$/.test(netmask) ? Number(netmask) : null)
  return options.flatMap(({ key, value }): readonly Line[] => {
    const [first = ''] = value.split(' ')
    // They follow from the address.
    if (['netmask', 'network', 'broadcast'].includes(key)) return []
    if (key === 'address')
      return [{ key, value: first.includes('/') ? first : `${first}/${prefix ?? (first.includes(':') ? 128 : 32)}` }]
    if (key === 'gateway') return [{ key, value: first }]
    if (key === 'bridge-ports') return [{ key, value: value === '' ? 'none' : value.split(' ').toSorted().join(' ') }]
    return [{ key: otherNames[key] ?? key, value }]
  })
}

/** Without what is so anyway, sorted by key. A bridge that takes no part in STP forwards at once, whatever its delay is. */
function withoutUsual(lines: readonly Line[]): readonly Line[] {
  const isOff = lines.every(({ key, value }) => key !== 'bridge-stp' || /^(?:off|no|0)$/.test(value))
  const usual = ['bridge-ports-condone-regex', ...(isOff ? ['bridge-stp', 'bridge-fd'] : [])]
  return lines
    .filter(({ key }) => !usual.includes(key))
    .toSorted((a, b) => (a.key === b.key ? 0 : a.key < b.key ? -1 : 1))
}
