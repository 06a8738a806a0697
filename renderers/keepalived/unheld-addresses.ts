/** Finds virtual IPs that no host holds, and suggests the router that would hold each. */
import {
  isManagedHost,
  listNodes,
  selectServiceHosts,
  serviceDefinition,
  virtualIpLabPath,
  type Finding,
  type Host,
  type Json,
  type Lab,
} from '../renderer.ts'
import { listInheritedGateways, firstIpInNetwork } from '../shared/network/attachments.ts'
import { listCustomInterfaceAddresses } from '../shared/network/node-links.ts'
import { unique, filterValues } from '../shared/collections.ts'
import { keyWarningFinding } from '../shared/model/findings.ts'
import type { KeepalivedService } from './schema.ts'
import { routerVipName, type VrrpRouter } from './settings.ts'
import { suggestTrackedUnit } from './untracked-daemons.ts'

interface VirtualIp {
  readonly network: string
  /** "router", or a name under the network's "virtual:". */
  readonly name: string
  readonly ips: readonly string[]
}

/** Without keepalived, an unused name under "virtual:" only reserves its address, and is not reported. */
export function findUnheldVirtualIps(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<KeepalivedService>(lab, 'keepalived')
  // Includes the suggestions so far, so that all of them can be added together.
  const routers = new Map(Object.entries(service?.routers ?? {}))
  return listVirtualIps(lab).flatMap((vip) => {
    const { network, name, ips } = vip
    const hasRouter = [...routers.values()].some((each) => each.network === network && routerVipName(each) === name)
    if (hasRouter || isHeldOtherwise(lab, vip)) return []
    const listeners = listListeners(lab, vip)
    const users = unique([...listeners.keys(), ...listUsers(lab, vip)])
    const isCertain = listeners.size > 0 || (users.length > 0 && !mayBeHeldByGuests(lab, vip))
    if (service === null && name !== 'router' && !isCertain) return []
    const suggestion = suggestRouter(lab, vip, [...listeners.values()].flat(), routers)
    if (suggestion !== null) routers.set(...suggestion)
    const fix = formatFix(vip, suggestion, service !== null)
    const at = virtualIpLabPath(network, name)
    if (name === 'router') {
      const message = `no host serves ${ips.join(', ')}, the router address of "${network}", so hosts that use it as their gateway cannot reach other networks`
      return [keyWarningFinding('router-unheld', at, message, `remove "router:", or ${fix}`)]
    }
    const usedBy = users.length === 0 ? '' : `, although it is used by ${users.join(', ')}`
    const message = `no host holds ${ips.join(', ')}, the virtual IP "${name}" of network "${network}"${usedBy}`
    const help = users.length === 0 ? `remove it, or ${fix}` : `unless something outside the lab holds it, ${fix}`
    return [keyWarningFinding('virtual-address-unheld', at, message, help)]
  })
}

function listVirtualIps({ networks }: Lab): readonly VirtualIp[] {
  return Object.values(networks).flatMap(({ name: network, router, virtual }) =>
    Object.entries({ router, ...virtual }).flatMap(([name, ips]) => (ips.length === 0 ? [] : [{ network, name, ips }])),
  )
}

/** Words in the path or text of a file that assigns an address, as those of kube-vip, Pacemaker and scripts do. */
const holderPattern = /addr|\bip (?:-[46] )?a\b|ifconfig|vip|virtual|vrrp|carp|float|failover|balanc/i

/** A custom file that has the address may configure its holder. It may also only use it, as a proxy's file does. */
function isHeldOtherwise(lab: Lab, { network, name, ips }: VirtualIp): boolean {
  const { files, asFound = {}, flows = [], services } = lab
  const texts = [
    ...Object.values(filterValues(files, (text, path) => name === 'router' || holderPattern.test(path + text))),
    ...Object.values(filterValues(asFound, (_, path) => path.includes('/keepalived/'))),
    JSON.stringify(services['keepalived'] ?? null),
    ...listNodes(lab).flatMap((node) => listCustomInterfaceAddresses(lab, node)),
  ]
  const otherFlows = flows.filter((flow) => flow.network === network && !flow.title.startsWith('keepalived '))
  const hasOtherVrrpService = otherFlows.some(({ traffic }) => traffic.some(({ protocol }) => protocol === 'vrrp'))
  const templateKey = name === 'router' ? '.router' : `.virtual.${name}`
  return hasOtherVrrpService || texts.some((text) => hasAddress(text, ips) || text.includes(templateKey))
}

/** Guests that quorate does not log in to, such as Talos nodes or a pair of firewalls, can share an address themselves. */
function mayBeHeldByGuests({ hosts }: Lab, { network }: VirtualIp): boolean {
  const unmanaged = Object.values(hosts).filter((host) => !isManagedHost(host))
  return unmanaged.filter(({ addresses }) => Object.hasOwn(addresses, network)).length > 1
}

function hasAddress(text: string, ips: readonly string[]): boolean {
  return ips.some((ip) => {
    const digit = ip.includes(':') ? String.raw`[\da-f:]` : String.raw`\d`
    return text.includes(ip) && new RegExp(`(?<!${digit})${ip.replaceAll('.', String.raw`\.`)}(?!${digit})`).test(text)
  })
}

/** Returns the services that listen on the address, each with its hosts. The preferred host is first. */
function listListeners(lab: Lab, vip: VirtualIp): ReadonlyMap<string, readonly Host[]> {
  const listeners = new Map<string, readonly Host[]>()
  const haproxy = serviceDefinition<{ readonly hosts: readonly string[] }>(lab, 'haproxy')
  // HAProxy's hosts are updated in this order, so the address moves only once if the last one has it.
  if (haproxy !== null && usesAddress(haproxy, { ...vip, ips: [] }))
    listeners.set('the service haproxy', haproxy.hosts.flatMap((name) => selectServiceHosts(lab, [name])).toReversed())
  const k3s = serviceDefinition<{ network: string; api?: string; servers: readonly string[] }>(lab, 'k3s')
  if (k3s?.network === vip.network && k3s.api === vip.name)
    listeners.set('the service k3s', selectServiceHosts(lab, k3s.servers))
  return listeners
}

/** Returns the services and hosts whose settings have the address, for example as a backend, name server or gateway. */
function listUsers(lab: Lab, vip: VirtualIp): readonly string[] {
  const services = filterValues(lab.services, (service) => usesAddress(service, vip))
  const users = Object.keys(services).map((service) => `the service ${service}`)
  for (const { name, addresses, guest, reachedAt } of Object.values(lab.hosts)) {
    const gateways = Object.values(addresses).map((nic) => [nic.gateways, guest && listInheritedGateways(lab, nic)])
    if (usesAddress([gateways, guest?.create, reachedAt], vip)) users.push(name)
  }
  return users.slice(0, 3)
}

/** A list of allowed sources, under "from", does not need anything to answer at the address. */
function usesAddress(value: unknown, vip: VirtualIp): boolean {
  if (typeof value === 'string') return hasAddress(value, vip.ips)
  if (typeof value !== 'object' || value === null) return false
  const { from: _, ...rest } = value as Readonly<Record<string, Json>>
  const isNamed = rest['network'] === vip.network && rest['address'] === vip.name
  return isNamed || Object.values(rest).some((each) => usesAddress(each, vip))
}

type NamedRouter = readonly [name: string, router: VrrpRouter]

/** Without a listener, the nodes are suggested. Null if no host has an address in each of the virtual IP's families. */
function suggestRouter(
  lab: Lab,
  { network, name, ips }: VirtualIp,
  listeners: readonly Host[],
  routers: ReadonlyMap<string, VrrpRouter>,
): NamedRouter | null {
  const canHold = (host: Host) =>
    isManagedHost(host) &&
    (name !== 'router' || host.kind === 'node') &&
    ips.every((ip) => firstIpInNetwork(host, network, ip.includes(':') ? 6 : 4) !== null)
  const hosts = [listeners, listNodes(lab), Object.values(lab.hosts)]
    .map((candidates) => unique(candidates.filter(canHold)).slice(0, 20))
    .find(({ length }) => length > 0)
  if (hosts === undefined) return null
  const base = (name === 'router' ? network : name).slice(0, 28)
  let key = base
  for (let number = 2; routers.has(key); number++) key = `${base}-${number}`
  const usedIds = new Set([...routers.values()].map((router) => router.id))
  let id = 20
  while (usedIds.has(id)) id++
  // A guest's NICs are numbered in the order of its networks.
  const nic = hosts.map(({ guest, addresses }) => (guest === null ? 0 : Object.keys(addresses).indexOf(network)))[0]
  const priorities = Object.fromEntries(hosts.map((host, index) => [host.name, 250 - index * 10]))
  const address = name === 'router' ? {} : { address: name }
  const suggested: VrrpRouter = { network, ...address, ...(nic !== 0 && { interface: `eth${nic}` }), id, priorities }
  const unit = suggestTrackedUnit(lab, suggested)
  return [key, unit === undefined ? suggested : { ...suggested, unit }]
}

function formatFix({ network, ips }: VirtualIp, suggestion: NamedRouter | null, hasFile: boolean): string {
  if (suggestion === null)
    return `give the hosts that should hold it an address in the subnet of ${ips.join(' and ')} in "${network}", and add a router to services/keepalived.yaml`
  const entry = formatEntry(suggestion)
  return hasFile
    ? `add this under "routers" in services/keepalived.yaml:  ${entry}`
    : `create services/keepalived.yaml with  routers: { ${entry} }`
}

function formatEntry([key, value]: readonly [string, unknown]): string {
  const isMap = typeof value === 'object' && value !== null
  const text = isMap ? `{ ${Object.entries(value).map(formatEntry).join(', ')} }` : formatScalar(value)
  return `${formatScalar(key)}: ${text}`
}

/** Quotes the names that YAML would not read as text, such as "null" or "007". */
function formatScalar(value: unknown): string {
  return typeof value === 'string' && /^(?:\d|(?:true|false|null)$)/.test(value) ? `'${value}'` : String(value)
}
