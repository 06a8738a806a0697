/** Finds the addresses at which dnsmasq resolves names for any client (dnsmasq(8)). */
import { serviceLabPath, type Host, type Lab } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import type { Listener } from '../shared/model/listener.ts'
import { listIpsInNetwork, nodeInterfaceName } from '../shared/network/attachments.ts'
import { parseIpAddress } from '../shared/network/subnet.ts'
import { nonCommentLines } from './parse-conf.ts'
import { dnsmasqConfPath, dnsmasqSettingsByHost, type DnsmasqSettings } from './settings.ts'

export function listResolverListeners(lab: Lab): readonly Listener[] {
  return Object.entries(dnsmasqSettingsByHost(lab)).flatMap(([host, settings]) => {
    const addresses = listResolverAddresses(lab, lab.hosts[host]!, settings)
    const at = serviceLabPath('dnsmasq', 'servers', host)
    return (['tcp', 'udp'] as const).map((protocol) => ({
      title: 'the DNS resolver',
      host,
      addresses,
      protocol,
      port: 53,
      at,
    }))
  })
}

function listResolverAddresses(lab: Lab, host: Host, settings: DnsmasqSettings): readonly string[] {
  const lines = listConfigLines(lab, host, settings)
  const values = (key: string) => lines.filter(([name]) => name === key).map(([, ...fields]) => fields)
  if (values('port').flat().includes('0')) return []

  const toAddresses = (names: readonly string[]) => names.flatMap((name) => resolveInterface(lab, host, settings, name))
  const listed = [...values('interface'), ...values('listen-address')].flat()
  const excepted = values('except-interface').flat()
  // The first field is the server's name. At the other places, dnsmasq answers only for its own zones.
  const authoritative = values('auth-server').flatMap((fields) => fields.slice(1))
  // Without any of these options, Debian's --local-service limits the clients to the host's own subnets.
  if (listed.length + excepted.length + values('auth-server').length === 0) return []

  const all = Object.keys(host.addresses).flatMap((network) => listIpsInNetwork(host, network))
  const closed = toAddresses([...excepted, ...authoritative])
  return unique(listed.length === 0 ? all : toAddresses(listed)).filter((ip) => !closed.includes(ip))
}

/** Each line is split into its key and the fields of its value. */
function listConfigLines(lab: Lab, host: Host, settings: DnsmasqSettings): readonly (readonly string[])[] {
  const generated = [...(settings.own === true ? [] : [`interface=${settings.interface}`]), ...(settings.options ?? [])]
  const text = lab.asFound?.[`${host.name}${dnsmasqConfPath}`] ?? generated.join('\n')
  return nonCommentLines(text).map((line) => line.text.split(/\s*[=,]\s*/))
}

/** `name` is an address, or an interface that may end with "*", "/4" or "/6". An unknown interface has no addresses. */
function resolveInterface(lab: Lab, host: Host, settings: DnsmasqSettings, name: string): readonly string[] {
  const address = parseIpAddress(name)
  if (address !== null) return [address.ip]

  const [pattern = '', family] = name.split('/')
  const isMatch = (other: string | null) =>
    pattern.endsWith('*') ? other?.startsWith(pattern.slice(0, -1)) === true : other === pattern
  const networks = Object.keys(host.addresses).filter((network) => isMatch(nodeInterfaceName(lab, host, network)))
  if (networks.length === 0 && isMatch(settings.interface)) networks.push(settings.network)

  const addresses = networks.flatMap((network) => host.addresses[network]?.addresses ?? [])
  return addresses.filter((each) => family === undefined || family === String(each.family)).map(({ ip }) => ip)
}
