/**
 * Parses tinc's files on running hosts, and normalizes them to what tincd 1.0.36 understands, regardless of formatting
 * (tinc.conf(5), conf.c).
 */
import { netmaskToPrefixLength } from '../network/subnet.ts'
import { compareStrings } from '../collections.ts'

export interface TincConfigVariable {
  /** tinc treats names as case-insensitive. */
  readonly name: string
  readonly value: string
  /** The 1-based line number. */
  readonly line: number
}

/** Accepts "Name = value", "Name=value" and "Name value" (tinc.conf(5)). Skips comments and PEM keys. */
export function parseTincVariables(text: string): readonly TincConfigVariable[] {
  let isInPemBlock = false
  return text.split(/\r?\n/).flatMap((line, index) => {
    if (line.startsWith('-----BEGIN')) isInPemBlock = true
    const isSkipped = isInPemBlock || /^\s*(?:#|$)/.test(line)
    if (line.startsWith('-----END')) isInPemBlock = false
    const [, name = '', value = ''] = /^\s*([^\s=]+)\s*=?(.*)$/.exec(line) ?? []
    return isSkipped || name === '' ? [] : [{ name, value: value.trim(), line: index + 1 }]
  })
}

/** Returns all values of a variable, in file order. */
export function tincVariableValues(variables: readonly TincConfigVariable[], name: string): readonly string[] {
  return variables.filter((variable) => variable.name.toLowerCase() === name.toLowerCase()).map(({ value }) => value)
}

/** Returns the RSA public key in a tinc host file, without white space, or null if there is none. */
export function extractTincPublicKey(text: string): string | null {
  const [, key] = /-----BEGIN RSA PUBLIC KEY-----([A-Za-z0-9+/=\s]+)-----END RSA PUBLIC KEY-----/.exec(text) ?? []
  return key?.replaceAll(/\s/g, '') ?? null
}

/** Normalizes tinc.conf or a file in hosts/. Returns null for syntax that this function cannot interpret. */
export function normalizeTincConf(text: string): string | null {
  const lines: { readonly key: string; readonly value: string }[] = []
  let pem: string[] | null = null
  for (const raw of text.split('\n')) {
    const line = raw.replace(/[ \t]*\r?$/, '')
    if (pem !== null || line.startsWith('-----BEGIN')) {
      pem = [...(pem ?? []), line]
      if (!line.startsWith('-----END')) continue
      lines.push({ key: pemKey, value: pem.join('\n') })
      pem = null
    } else if (line !== '' && !line.startsWith('#')) {
      // For tincd, a line with leading white space sets an unnamed variable, and a line without a value ends the file.
      const [, key = '', value = ''] = /^([^\s=]+)(?:[ \t]*=[ \t]*|[ \t]+)([^ \t].*)$/.exec(line) ?? []
      if (value === '' || /[^\t -~]/.test(line)) return null
      lines.push({ key: key.toLowerCase(), value })
    }
  }
  if (pem !== null) return null
  const name = lines.find(({ key }) => key === 'name')?.value
  const effective = lines
    .filter(({ key }) => key === pemKey || knownVariables.has(key))
    .map(({ key, value }) => ({ key, value: valueNormalizers[key]?.(value) ?? value }))
    // Drops default values, and a ConnectTo that names the daemon itself. The default port is dropped only from a host
    // file, whose Port line announces the port to other hosts.
    .filter(({ key, value }) => defaultValues[key] !== value && !(key === 'connectto' && value === name))
    .filter(({ key, value }) => name !== undefined || key !== 'port' || value !== '655')
  const rank = ({ key, value }: (typeof effective)[number]) => (unorderedVariables.has(key) ? `${key}\n${value}` : key)
  const sorted = effective.toSorted((a, b) => compareStrings(rank(a), rank(b)))
  return sorted.map(({ key, value }) => `${key}=${value}`).join('\n')
}

const pemKey = '-----BEGIN'

/** All variables that tincd reads. It ignores any other. */
const knownVariables = new Set(
  [
    'Address AddressFamily BindToAddress BindToInterface Broadcast Cipher ClampMSS Compression ConnectTo',
    'DecrementTTL Device DeviceType Digest DirectOnly Forwarding GraphDumpFile Hostnames IffOneQueue IndirectData',
    'Interface KeyExpire LocalDiscovery MACExpire MACLength MaxOutputBufferSize MaxTimeout MinTimeout Mode Name PMTU',
    'PMTUDiscovery PingInterval PingTimeout Port PriorityInheritance PrivateKey PrivateKeyFile ProcessPriority Proxy',
    'PublicKey PublicKeyFile ReplayWindow ScriptsInterpreter StrictSubnets Subnet TCPOnly TunnelServer UDPRcvBuf',
    'UDPSndBuf VDEGroup VDEPort Weight',
  ].flatMap((names) => names.toLowerCase().split(' ')),
)

/** Every occurrence of these variables counts, in any order. */
const unorderedVariables: ReadonlySet<string> = new Set(['connectto', 'subnet'])

const defaultValues: Readonly<Record<string, string>> = {
  mode: 'router',
  broadcast: 'mst',
  keyexpire: '3600',
  maxtimeout: '900',
}

const valueNormalizers: Readonly<Record<string, (value: string) => string>> = {
  mode: (value) => value.toLowerCase(),
  broadcast: (value) => value.toLowerCase().replace(/^yes$/, 'mst'),
  subnet: (value) =>
    value.includes('/') || value.includes('#') ? value : `${value}/${value.includes(':') ? 128 : 32}`,
}

/**
 * Normalizes tinc-up or tinc-down to the resulting state of the VPN interface. Returns null if the script does anything
 * else.
 */
export function normalizeTincUpDownScript(text: string): string | null {
  const { addresses, bridge, mtu, isUp, unknownLines } = parseTincUpScript(text)
  return unknownLines.length > 0 || /\\\n|promisc/.test(text) ? null : JSON.stringify([addresses, bridge, mtu, isUp])
}

/** What a tinc-up script does to the VPN interface. The script is parsed and never run. */
export interface ParsedTincUpScript {
  readonly addresses: readonly string[]
  readonly bridge: string | null
  readonly mtu: number | null
  /** Whether the interface is up after the script. */
  readonly isUp: boolean
  /** The 1-based numbers of the lines that were not understood. */
  readonly unknownLines: readonly number[]
}

/** `name` is the interface name, which some scripts use instead of $INTERFACE. */
export function parseTincUpScript(text: string, name?: string): ParsedTincUpScript {
  const state: InterfaceState = { addresses: [], bridge: null, mtu: null, isUp: false }
  const unknownLines: number[] = []
  for (const [index, rawLine] of text.split('\n').entries()) {
    const command = rawLine.trim().replaceAll(/"?\$\{?INTERFACE\}?"?/g, '@')
    const line = command
      .split(/\s+/)
      .map((word) => (word === name ? '@' : word))
      .join(' ')
    if (line === '' || line.startsWith('#')) continue
    if (!applyCommand(line.replace(/^\/(?:usr\/)?s?bin\//, ''), state)) unknownLines.push(index + 1)
  }
  return { ...state, unknownLines }
}

interface InterfaceState {
  readonly addresses: string[]
  bridge: string | null
  mtu: number | null
  isUp: boolean
}

/** Returns whether the line was understood. */
function applyCommand(line: string, state: InterfaceState): boolean {
  const [, address] =
    /^ip(?: -[46])? a(?:ddr(?:ess)?)? (?:add|replace) (\S+)(?: (?:brd|broadcast) \S+)? dev @$/.exec(line) ?? []
  const [, bridge] = /^brctl addif (\S+) @$/.exec(line) ?? []
  const [, ip, netmask = ''] = /^ifconfig @ (\S+) netmask (\S+)(?: up)?$/.exec(line) ?? []
  const prefix = netmaskToPrefixLength(netmask)
  if (address !== undefined) state.addresses.push(address)
  else if (bridge !== undefined) state.bridge = bridge
  else if (ip !== undefined && prefix !== null) {
    state.isUp = true
    state.addresses.push(`${ip}/${prefix}`)
  } else return applyLinkCommand(line, state)
  return true
}

/** One "ip link set" command can contain several settings. */
function applyLinkCommand(line: string, state: InterfaceState): boolean {
  const [, settings] = /^(?:ip link set(?: dev)?|ifconfig) @ (.*)$/.exec(line) ?? []
  if (settings === undefined) return false
  const rest = settings
    .replace(/\bmtu (\d+)\b/, (_, mtu: string) => ((state.mtu = Number(mtu)), ''))
    .replace(/\bmaster (\S+)/, (_, bridge: string) => ((state.bridge = bridge), ''))
    .replace(/\b(up|down)\b/, (_, direction: string) => ((state.isUp = direction === 'up'), ''))
    .replaceAll(/\b(?:promisc(?: on)?|0\.0\.0\.0)\b/g, '')
  return rest.trim() === ''
}
