/** Converts the guests found on the nodes into hosts of the lab. */
import type { Attachment, Guest, Host, Lab, ImportRemark, Network, RunningHost } from '../../../renderers/renderer.ts'
import { isIpInSubnet } from '../definition/ip-address.ts'
import type { ImportFactOfKind } from './filter-facts.ts'
import { findNetworkOfNic, type ImportedGuestNic } from './networks/guest-networks.ts'
import { parseCidrAddress } from './networks/parse-cidr-address.ts'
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
    ...facts.flatMap(({ name, vmid }) => [name, `${name}-${vmid}`]),
  ])
  const isImportable = (tag: string) => /^[a-z][a-z0-9_-]{0,31}$/.test(tag) && !reserved.has(tag)
  for (const fact of facts.toSorted((a, b) => a.vmid - b.vmid)) {
    const { at, type, vmid, node, memoryMiB, whyNoCreate, pendingKeys, tags = [] } = fact
    const isTaken = guests.has(fact.name) || [...builtInGroups, ...nodes, ...takenNames].includes(fact.name)
    const name = isTaken && fact.isTemplate !== true ? `${fact.name}-${vmid}` : fact.name
    const remark = (message: string) => remarks.push({ at, message })
    // The name is used as a file name.
    if (!/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) {
      remark(`the guest ${vmid} was not imported, because its name is not a valid host name`)
      continue
    }
    const guest = `the guest "${name}" (${vmid})`
    const inside = scanned.find((host) => host.name === name)
    const { addresses, skipped } = guestAttachments(fact, inside, networks)
    const guestSkipReason = skipReason(fact, nodes, guests.get(name), Object.keys(addresses).length)
    if (guestSkipReason !== null) {
      remark(`${guest} was not imported, because ${guestSkipReason}`)
      continue
    }
    for (const [nic, reason] of skipped) remark(`${nic} of ${guest} was not imported, because ${reason}`)
    if (whyNoCreate !== undefined) remark(`${guest} was imported without "create", because ${whyNoCreate}`)
    const { create, unmanaged } = withoutSecretOptions(fact)
    const left = [...unmanaged, ...tags.flatMap((tag) => (isImportable(tag) ? [] : [`the tag "${tag}"`]))]
    if (isTaken)
      remark(`${guest} has its VMID in its name, because "${fact.name}" is taken; it is not renamed in Proxmox VE`)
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
    guests.set(name, { ...host, ...memory, addresses, guest: keys })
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

function skipReason(
  { node, isTemplate, feet: nics }: GuestFact,
  nodes: readonly string[],
  sameName: Host | undefined,
  attachments: number,
): string | null {
  if (isTemplate === true) return 'it is a template'
  if (!nodes.includes(node)) return `it is on "${node}", which is not among the imported hosts`
  if (sameName !== undefined) return `the guest ${sameName.guest?.vmid} has the same name`
  if (nics.length === 0) return 'it has no NIC'
  return attachments === 0 ? 'none of its NICs has an address in a network of the lab' : null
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
      const attachment = {
        network: network.name,
        addresses: parsed,
        gateways,
        port: null,
        line: null,
        ...listOwnNicSettings(nic, network),
      }
      addresses[network.name] =
        byDhcp === true
          ? {
              ...attachment,
              addresses: [...currentIpv4Address(inside, network), ...parsed],
              gateways: gateways.filter((gateway) => gateway.includes(':')),
              byDhcp,
            }
          : attachment
    }
    if (network !== undefined) seen.add(network)
  }
  return { addresses, skipped }
}

function listOwnNicSettings(
  { bridge, tag, mac, options: all = {} }: ImportedGuestNic,
  network: Network,
): Pick<Attachment, 'bridge' | 'vlan' | 'mac' | 'options'> {
  const options = Object.entries(all).filter(([name, value]) => name !== 'mtu' || value !== network.mtu)
  const isElsewhere = bridge !== network.bridge || tag !== network.vlan?.toString()
  return {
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
