/** Converts the guests found on the nodes into hosts of the lab. */
import type {
  Attachment,
  Guest,
  Host,
  Lab,
  ImportRemark,
  Network,
  RunningHost,
  ImportFact,
} from '../../../renderers/renderer.ts'
import { isIpInSubnet, subnetOfInterfaceAddress, parseCidrAddress } from '../../../renderers/shared/network/subnet.ts'
import { omitUndefined, filterValues } from '../../../renderers/shared/collections.ts'
import { findNetworkOfNic, type ImportedGuestNic } from './networks/import-networks.ts'
import { withAddresses } from './prune-lab.ts'
import { listIps } from './networks/node-attachments.ts'
import { mayOptionContainSecret } from './detect-secrets.ts'
import type { ScannedHost } from './scan-hosts.ts'

export type GuestFact = Extract<ImportFact, { kind: 'guest' }>

interface GuestImportOptions {
  readonly nodes: readonly { readonly name: string }[]
  readonly networks: Lab['networks']
  /** Every guest and every address is either imported or reported here. */
  readonly remarks: ImportRemark[]
  /** All hosts that the import logged in to. */
  readonly scanned?: readonly ScannedHost[]
  /** Set if containers get `existing` too. */
  readonly areExisting: boolean
  readonly takenNames?: readonly string[]
  /** Tags that would select services, access or defaults. */
  readonly reservedTags?: readonly string[]
}

const builtInGroups = ['all', 'guests', 'nodes']

/** Returns the guests in the order of their VMIDs. */
export function importGuests(facts: readonly GuestFact[], options: GuestImportOptions): readonly Host[] {
  const { remarks, takenNames = [], reservedTags = [] } = options
  const nodes = options.nodes.map(({ name }) => name)
  const reserved = new Set([...builtInGroups, ...nodes, ...reservedTags, ...facts.flatMap(listGuestNames)])
  const taken = new Set([...builtInGroups, 'localhost', ...nodes.map((node) => node.toLowerCase()), ...takenNames])
  const guests: Host[] = []
  for (const fact of facts.toSorted((a, b) => a.vmid - b.vmid)) {
    const { at, vmid, node, isTemplate = false } = fact
    // The name is used as a file name.
    const names = listGuestNames(fact).filter(isHostName)
    const name = names.find((each) => isTemplate || !taken.has(each))
    const skip = (why: string) =>
      remarks.push({ at, message: `the guest "${name ?? fact.name}" (${vmid}) was not imported, because ${why}` })
    if (isTemplate) skip('it is a template')
    else if (!nodes.includes(node)) skip(explainUnknownNode(node, options))
    else if (name === undefined) skip('its name is taken; rename it in Proxmox VE')
    else {
      taken.add(name)
      guests.push(importGuest(fact, name, reserved, options))
    }
  }
  return guests
}

function explainUnknownNode(node: string, { scanned }: GuestImportOptions): string {
  const given = scanned?.find(({ hostName }) => hostName === node)?.name
  if (given === undefined) return `it is on "${node}", which is not among the imported hosts`
  return `its node is called "${node}" in Proxmox VE, but "${given}" on the command line; import again with ${node}=ADDRESS`
}

/** The names that a guest can get in the lab, best first. */
export function listGuestNames({ name, vmid, type }: GuestFact): readonly string[] {
  return [name, `${name}-${vmid}`, `guest-${vmid}`, `guest-${vmid}-${type}`]
}

function isHostName(name: string): boolean {
  return /^(?!\d+$)[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)
}

function importGuest(fact: GuestFact, name: string, reserved: ReadonlySet<string>, options: GuestImportOptions): Host {
  const { at, type, vmid, node, memoryMiB, whyNoCreate, pendingKeys, tags: foundTags = [] } = fact
  const remark = (message: string) => options.remarks.push({ at, message })
  const label = `the guest "${name}" (${vmid})`
  const inside = options.scanned?.find((host) => host.name === name)
  const { addresses, skipped } = importNics(fact, inside, options.networks)
  for (const [nic, reason] of skipped) remark(`${nic} of ${label} was not imported, because ${reason}`)
  if (whyNoCreate !== undefined) remark(`${label} was imported without "create", because ${whyNoCreate}`)
  const { create: settings, unmanaged = [] } = withoutSecretOptions(fact)
  const tags = foundTags.filter((tag) => /^\w[\w+.-]*$/.test(tag) && !reserved.has(tag)).toSorted()
  const left = [...unmanaged, ...foundTags.filter((tag) => !tags.includes(tag)).map((tag) => `the tag "${tag}"`)]
  const why = isHostName(fact.name) ? `"${fact.name}" is taken` : 'its own is not a valid host name'
  if (name !== fact.name) remark(`${label} has its VMID in its name, because ${why}; it is not renamed in Proxmox VE`)
  if (left.length > 0) remark(`these stay on ${label}, and are not in the lab: ${left.join(', ')}`)
  const pending = pendingKeys?.join(', ')
  if (pending !== undefined)
    remark(`${label} has pending changes of ${pending}, which apply at its next start; the lab has the new values`)
  const create = settings && options.areExisting ? { existing: true as const, ...settings } : settings
  const guest = omitUndefined({ type, vmid, node, os: inside === undefined ? fact.os : detectOs(inside), create })
  const host: Host = { name, kind: 'guest', title: name, platform: 'debian', id: null, tags, addresses, guest }
  return withAddresses({ ...host, ...(memoryMiB !== undefined && { memoryMiB }) }, addresses)
}

/** For a guest that the import logged in to. Other derivatives of Debian count as Debian. */
function detectOs({ distribution, debian }: RunningHost): Guest['os'] {
  if (distribution === 'ubuntu') return 'ubuntu'
  return debian === '' ? 'other' : undefined
}

function withoutSecretOptions(fact: GuestFact): Pick<GuestFact, 'create' | 'unmanaged'> {
  const { options = {}, ...rest } = fact.create ?? {}
  const secretKeys = Object.keys(options).filter((key) => mayOptionContainSecret(key, options[key]!))
  if (secretKeys.length === 0) return fact
  const safe = filterValues(options, (_, key) => !secretKeys.includes(key))
  const unmanaged = [...(fact.unmanaged ?? []), ...secretKeys.map((key) => `${key} (it may contain a secret)`)]
  return { create: Object.keys(safe).length === 0 ? rest : { ...rest, options: safe }, unmanaged }
}

interface ImportedNics {
  readonly addresses: Host['addresses']
  readonly skipped: readonly (readonly [nic: string, why: string])[]
}

/** Imports the guest's first NIC in each network, which is the one that a deployment manages. */
function importNics(fact: GuestFact, inside: RunningHost | undefined, networks: Lab['networks']): ImportedNics {
  const addresses: Record<string, Attachment> = {}
  const skipped: [string, string][] = []
  const seen = new Set<Network | undefined>()
  for (const nic of fact.feet) {
    const { bridge, tag, addresses: written } = nic
    const network = findNetworkOfNic(networks, nic)
    const place = `${bridge === '' ? '' : ` on ${bridge}`}${tag === undefined ? '' : ` in VLAN ${tag}`}`
    const label = written.length === 0 ? `the NIC${place}` : `the address ${written.join(', ')}${place}`
    const skip = (why: string) => skipped.push([label, why])
    if (network === undefined) skip(bridge === '' ? 'it is not on a bridge' : 'networks.yaml has no such network')
    else if (seen.has(network)) skip(`the guest already has a NIC in "${network.name}"`)
    else if (listIps(nic).length === 0 && nic.byDhcp !== true) skip('it has no address')
    else addresses[network.name] = importNic(nic, inside, network)
    seen.add(network)
  }
  return { addresses, skipped }
}

function importNic(nic: ImportedGuestNic, inside: RunningHost | undefined, network: Network): Attachment {
  const { bridge, tag, mac, byDhcp, options: all = {} } = nic
  const { subnets, mtu } = network
  const written = nic.addresses.flatMap(parseCidrAddress)
  const addresses = byDhcp === true ? [...currentIpv4Address(inside, network), ...written] : written
  const gateways = nic.gateways.filter((gateway) => byDhcp !== true || gateway.includes(':'))
  const inherits = subnets.length === 0 || addresses.every((each) => subnets.includes(subnetOfInterfaceAddress(each)))
  const options = filterValues(all, (value, name) => !inherits || name !== 'mtu' || value !== mtu)
  const isElsewhere = bridge !== network.bridge || tag !== network.vlan?.toString()
  return {
    ...omitUndefined({ network: network.name, addresses, gateways, port: null, line: null, byDhcp, mac }),
    ...(!inherits && { inherit: false }),
    ...(isElsewhere && { bridge, ...(tag !== undefined && { vlan: Number(tag) }) }),
    ...(Object.keys(options).length > 0 && { options }),
  }
}

/** The address that the guest's kernel reports. Naming a guest by its address says that the address does not change. */
function currentIpv4Address(inside: RunningHost | undefined, { subnets }: Network): Attachment['addresses'] {
  return (inside?.standing ?? [])
    .filter((each) => each.interface !== 'lo')
    .flatMap(({ address }) => parseCidrAddress(address))
    .filter(({ ip, family }) => family === 4 && subnets.some((subnet) => isIpInSubnet(ip, subnet)))
    .slice(0, 1)
}
