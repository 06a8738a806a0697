/** Converts the guests found on the nodes into hosts of the lab. */
import type { Attachment, Guest, Host, Lab, ImportRemark, Network, RunningHost } from '../../../renderers/renderer.ts'
import { isIpInSubnet, subnetOfInterfaceAddress, parseCidrAddress } from '../../../renderers/shared/network/subnet.ts'
import type { ImportFactOfKind } from './filter-facts.ts'
import { findNetworkOfNic, type ImportedGuestNic } from './networks/guest-networks.ts'
import { withAddresses } from './prune-lab.ts'
import { mayContainSecret } from './secrets/detect-secrets.ts'

type GuestFact = ImportFactOfKind<'guest'>

export interface GuestImportOptions {
  /** Set if containers get `existing` too. */
  readonly areExisting: boolean
  readonly takenNames?: readonly string[]
  /** Tags that would select services, access or defaults. */
  readonly reservedTags?: readonly string[]
}

const builtInGroups = ['all', 'guests', 'nodes']

/**
 * Every guest and every address is either imported or reported in `remarks`. `nodes` are the lab's nodes, and `scanned`
 * all hosts that the import logged in to.
 */
export function importGuests(
  facts: readonly GuestFact[],
  nodes: readonly string[],
  scanned: readonly RunningHost[],
  networks: Lab['networks'],
  remarks: ImportRemark[],
  { areExisting, takenNames = [], reservedTags = [] }: GuestImportOptions,
): readonly Host[] {
  const guests = new Map<string, Host>()
  const reserved = new Set([
    ...builtInGroups,
    ...reservedTags,
    ...nodes,
    ...facts.flatMap(({ name, vmid }) => [name, `${name}-${vmid}`, `guest-${vmid}`]),
  ])
  const isImportable = (tag: string) => /^\w[\w+.-]*$/.test(tag) && !reserved.has(tag)
  for (const fact of facts.toSorted((a, b) => a.vmid - b.vmid)) {
    const { at, type, vmid, node, memoryMiB, whyNoCreate, pendingKeys, tags = [] } = fact
    const remark = (message: string) => remarks.push({ at, message })
    const isFree = (each: string) => !guests.has(each) && ![...builtInGroups, ...nodes, ...takenNames].includes(each)
    // The name is used as a file name.
    const names = [fact.name, `${fact.name}-${vmid}`, `guest-${vmid}`, `guest-${vmid}-${type}`].filter(isHostName)
    const name = names.find((each) => fact.isTemplate === true || isFree(each))
    const guest = `the guest "${name ?? fact.name}" (${vmid})`
    const guestSkipReason = skipReason(fact, nodes)
    if (guestSkipReason !== null || name === undefined) {
      remark(`${guest} was not imported, because ${guestSkipReason ?? 'its name is taken; rename it in Proxmox VE'}`)
      continue
    }
    const inside = scanned.find((host) => host.name === name)
    const { addresses, skipped } = guestAttachments(fact, inside, networks)
    for (const [nic, reason] of skipped) remark(`${nic} of ${guest} was not imported, because ${reason}`)
    if (whyNoCreate !== undefined) remark(`${guest} was imported without "create", because ${whyNoCreate}`)
    const { create, unmanaged } = withoutSecretOptions(fact)
    const left = [...unmanaged, ...tags.flatMap((tag) => (isImportable(tag) ? [] : [`the tag "${tag}"`]))]
    const whyRenamed = isHostName(fact.name) ? `"${fact.name}" is taken` : 'its own is not a valid host name'
    if (name !== fact.name)
      remark(`${guest} has its VMID in its name, because ${whyRenamed}; it is not renamed in Proxmox VE`)
    if (left.length > 0) remark(`these stay on ${guest}, and are not in the lab: ${left.join(', ')}`)
    if (pendingKeys !== undefined)
      remark(
        `${guest} has pending changes of ${pendingKeys.join(', ')}, which apply at its next start; the lab has the new values`,
      )
    const os = inside === undefined ? fact.os : detectOs(inside)
    const source = areExisting ? { existing: true as const } : {}
    const keys = {
      type,
      vmid,
      node,
      ...(os === undefined ? {} : { os }),
      ...(create === undefined ? {} : { create: { ...source, ...create } }),
    }
    const memory = memoryMiB === undefined ? {} : { memoryMiB }
    const host = {
      name,
      kind: 'guest',
      title: name,
      platform: 'debian',
      id: null,
      tags: tags.filter(isImportable).toSorted(),
    } as const
    guests.set(name, withAddresses({ ...host, ...memory, addresses, guest: keys }, addresses))
  }
  return [...guests.values()]
}

/** For a guest that the import logged in to. Other derivatives of Debian count as Debian. */
function detectOs({ distribution, debian }: RunningHost): Guest['os'] {
  if (distribution === 'ubuntu') return 'ubuntu'
  return debian === '' ? 'other' : undefined
}

function withoutSecretOptions({ create, unmanaged = [] }: GuestFact) {
  const { options = {}, ...rest } = create ?? {}
  const secretKeys = Object.keys(options).filter((key) => mayContainSecret(`${key}: ${options[key]}`))
  if (secretKeys.length === 0) return { create, unmanaged }
  const safe = Object.entries(options).filter(([key]) => !secretKeys.includes(key))
  return {
    create: safe.length === 0 ? rest : { ...rest, options: Object.fromEntries(safe) },
    unmanaged: [...unmanaged, ...secretKeys.map((key) => `${key} (it may contain a secret)`)],
  }
}

function isHostName(name: string): boolean {
  return /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)
}

function skipReason({ node, isTemplate }: GuestFact, nodes: readonly string[]): string | null {
  if (isTemplate === true) return 'it is a template'
  return nodes.includes(node) ? null : `it is on "${node}", which is not among the imported hosts`
}

interface GuestAttachments {
  readonly addresses: Host['addresses']
  readonly skipped: readonly (readonly [nic: string, why: string])[]
}

/** Imports the guest's first NIC in each network, which is the one that a deployment manages. */
function guestAttachments(
  { feet: nics }: GuestFact,
  inside: RunningHost | undefined,
  networks: Lab['networks'],
): GuestAttachments {
  const addresses: Record<string, Attachment> = {}
  const skipped: [string, string][] = []
  const seen = new Set<Network>()
  for (const nic of nics) {
    const { bridge, tag, addresses: written, gateways, byDhcp } = nic
    const network = findNetworkOfNic(networks, nic)
    const parsed = written.flatMap(parseCidrAddress)
    const place = `${bridge === '' ? '' : ` on ${bridge}`}${tag === undefined ? '' : ` in VLAN ${tag}`}`
    const label = written.length === 0 ? `the NIC${place}` : `the address ${written.join(', ')}${place}`
    if (network === undefined)
      skipped.push([label, bridge === '' ? 'it is not on a bridge' : 'networks.yaml has no such network'])
    else if (seen.has(network)) skipped.push([label, `the guest already has a NIC in "${network.name}"`])
    else if (parsed.length === 0 && byDhcp !== true) skipped.push([label, 'it has no address'])
    else {
      const own = byDhcp === true ? [...currentIpv4Address(inside, network), ...parsed] : parsed
      addresses[network.name] = {
        network: network.name,
        addresses: own,
        gateways: gateways.filter((gateway) => byDhcp !== true || gateway.includes(':')),
        port: null,
        line: null,
        ...(byDhcp === true && { byDhcp }),
        ...listOwnNicSettings(nic, own, network),
      }
    }
    if (network !== undefined) seen.add(network)
  }
  return { addresses, skipped }
}

function listOwnNicSettings(
  { bridge, tag, mac, options: all = {} }: ImportedGuestNic,
  addresses: Attachment['addresses'],
  network: Network,
): Pick<Attachment, 'bridge' | 'vlan' | 'mac' | 'options' | 'inherit'> {
  const { subnets, mtu } = network
  const inherits = subnets.length === 0 || addresses.every((each) => subnets.includes(subnetOfInterfaceAddress(each)))
  const options = Object.entries(all).filter(([name, value]) => !inherits || name !== 'mtu' || value !== mtu)
  const isElsewhere = bridge !== network.bridge || tag !== network.vlan?.toString()
  return {
    ...(!inherits && { inherit: false }),
    ...(isElsewhere && { bridge, ...(tag !== undefined && { vlan: Number(tag) }) }),
    ...(mac !== undefined && { mac }),
    ...(options.length > 0 && { options: Object.fromEntries(options) }),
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
