/** Finds the interfaces that an ifupdown2 configuration uses, but does not create (ifupdown-addons-interfaces(5)). */
import { parseNetworkInterfacesFile, type IfupdownStanza } from '../formats/interfaces.ts'

export interface RequiredNic {
  readonly name: string
  /** The bridge, bond or VLAN on it. Null if the NIC itself gets an address. */
  readonly usedBy: string | null
  /** Whether a hook such as "pre-up" may create it. */
  readonly isHooked: boolean
}

const lowerKeys = /^(?:bridge-ports|bond-slaves|bond-ports|slaves|ovs-ports|ovs-bonds|vlan-raw-device|vxlan-physdev)$/
const creatingKeys = /^(?:link-type|veth-peer-name|vrf-table|vxlan-(?:id|vni)|tunnel-mode|bond-mode|batman-ifaces)$/
const hookKeys = /^(?:pre-|post-)?up$/

/** Commands that configure an interface, and cannot create or rename one. */
const configuringCommand =
  /^(?:\S*\/)?(?:ethtool|ip6?tables|ebtables|nft|sysctl|sleep|tc|bridge|true|echo .*\/proc\/sys\/\S+|ip (?:-\S+ )*(?:[ar]\w*|neigh\w*|link set(?!.* name )))(?: |$)/

export function isInterfacesPath(path: string): boolean {
  return path === '/etc/network/interfaces' || path.startsWith('/etc/network/interfaces.d/')
}

/**
 * Follows every interface that starts at boot down to its NICs. `text` is the main file with those that it includes.
 * Patterns and templates are left out.
 */
export function listRequiredNics(text: string): readonly RequiredNic[] {
  const stanzas = parseNetworkInterfacesFile(text.replaceAll(/\s#.*/g, ''))
  const peers = readValues(stanzas, /^veth-peer-name$/)
  const hooks = listCreatingHooks(stanzas, hookKeys).join('\n')
  const required: RequiredNic[] = []

  const visit = (name: string, uppers: readonly string[], hasUpperHook: boolean) => {
    if (name === 'lo' || !/^[\w.-]+$/.test(name) || uppers.includes(name) || peers.includes(name)) return

    const own = stanzas.filter(({ kind, words }) => kind === 'iface' && stripAlias(words[0]) === name)
    const hasHook = hasUpperHook || listCreatingHooks(own, /^pre-up$/).length > 0
    const lowers = listLowerInterfaces(name, own)
    for (const lower of lowers ?? []) visit(lower, [name, ...uppers], hasHook)
    if (lowers !== null || isVirtual(own)) return

    const [usedBy = null] = uppers
    const isListed = required.some((nic) => nic.name === name && nic.usedBy === usedBy)
    if (!isListed && (usedBy !== null || hasAddress(own)))
      required.push({ name, usedBy, isHooked: hasHook || mentionsInterface(hooks, name) })
  }

  for (const { kind, words } of stanzas)
    if (['auto', 'allow-auto', 'allow-ovs'].includes(kind)) for (const word of words) visit(stripAlias(word), [], false)
  return required
}

export function mentionsInterface(text: string, name: string): boolean {
  return text.split(/[^\w-]+/).includes(name)
}

/** Whether a shell line does more than configure existing interfaces. */
export function mayCreateInterface(line: string): boolean {
  return line.split(/[;&|]+\s/).some((command) => !configuringCommand.test(command.trim()))
}

/** Null unless the interface is built on others. A bridge may have none. */
function listLowerInterfaces(name: string, own: readonly IfupdownStanza[]): readonly string[] | null {
  const lists = readValues(own, lowerKeys)
  if (lists.length === 0) return /^(.+)\.\d+$/.exec(name)?.slice(1) ?? null

  const words = lists
    .join(' ')
    .replaceAll(/\b(?:regex|glob) \S+/g, '')
    .split(' ')
  return words.filter((word) => !['none', 'all', 'noregex', 'noglob'].includes(word))
}

function isVirtual(own: readonly IfupdownStanza[]): boolean {
  return (
    own.some(({ words }) => /^(?:loopback|ppp|tunnel|v4tunnel|6to4)$/.test(words[2] ?? '')) ||
    readValues(own, creatingKeys).length > 0 ||
    readValues(own, /^bridge-vlan-aware$/).length > 0 ||
    readValues(own, /^ovs-type$/).some((type) => type !== 'OVSPort')
  )
}

function hasAddress(own: readonly IfupdownStanza[]): boolean {
  return own.some(({ words }) => words[2] === 'dhcp') || readValues(own, /^address$/).length > 0
}

function listCreatingHooks(stanzas: readonly IfupdownStanza[], keys: RegExp): readonly string[] {
  return readValues(stanzas, keys).filter(mayCreateInterface)
}

function readValues(stanzas: readonly IfupdownStanza[], keys: RegExp): readonly string[] {
  const options = stanzas.flatMap((stanza) => stanza.options)
  return options.filter(({ key }) => keys.test(key)).map(({ value }) => value)
}

function stripAlias(name = ''): string {
  return name.replace(/:.*/, '')
}
