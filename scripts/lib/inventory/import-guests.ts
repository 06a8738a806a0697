/** Converts the guests found on the nodes into hosts of the lab. */
import type { Attachment, Host, Lab, ImportRemark } from '../../../renderers/renderer.ts'
import type { ImportFactOfKind } from './filter-facts.ts'
import { parseCidrAddress } from './networks/parse-cidr-address.ts'

/** Every guest and every address is either imported or reported in `remarks`. `nodes` are the lab's nodes. */
export function importGuests(
  facts: readonly ImportFactOfKind<'guest'>[],
  nodes: readonly string[],
  networks: Lab['networks'],
  remarks: ImportRemark[],
): readonly Host[] {
  const guests = new Map<string, Host>()
  for (const fact of facts.toSorted((a, b) => a.vmid - b.vmid)) {
    const { at, name, type, vmid, node, create, memoryMiB, whyNoCreate } = fact
    const remark = (message: string) => remarks.push({ at, message })
    // The name is used as a file name.
    if (!/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) {
      remark(`the guest ${vmid} was not imported, because its name is not a valid host name`)
      continue
    }
    const guest = `the guest "${name}" (${vmid})`
    const { addresses, skipped } = guestAttachments(fact, networks)
    const guestSkipReason = skipReason(fact, nodes, guests.get(name), Object.keys(addresses).length)
    if (guestSkipReason !== null) {
      remark(`${guest} was not imported, because ${guestSkipReason}`)
      continue
    }
    for (const [nic, reason] of skipped) remark(`${nic} of ${guest} was not imported, because ${reason}`)
    if (whyNoCreate !== undefined) remark(`${guest} was imported without "create", because ${whyNoCreate}`)
    const keys = { type, vmid, node, ...(create === undefined ? {} : { create }) }
    const memory = memoryMiB === undefined ? {} : { memoryMiB }
    const host = { name, kind: 'guest', title: name, platform: 'debian', id: null, tags: [] } as const
    guests.set(name, { ...host, ...memory, addresses, guest: keys })
  }
  return [...guests.values()]
}

function skipReason(
  { name, node, isTemplate }: ImportFactOfKind<'guest'>,
  nodes: readonly string[],
  sameName: Host | undefined,
  attachments: number,
): string | null {
  if (isTemplate === true) return 'it is a template'
  if (!nodes.includes(node)) return `it is on "${node}", which is not among the imported hosts`
  if (nodes.includes(name)) return 'a node has the same name'
  if (sameName !== undefined) return `the guest ${sameName.guest?.vmid} has the same name`
  return attachments === 0 ? 'it has no static address in any network of the lab' : null
}

interface GuestAttachments {
  readonly addresses: Host['addresses']
  readonly skipped: readonly (readonly [nic: string, why: string])[]
}

/** Imports the guest's first untagged NIC in each network, which is the one that a deployment manages. */
function guestAttachments({ feet: nics }: ImportFactOfKind<'guest'>, networks: Lab['networks']): GuestAttachments {
  const addresses: Record<string, Attachment> = {}
  const skipped: [string, string][] = []
  for (const { bridge, tag, addresses: written, gateways } of nics) {
    const network = Object.values(networks).find((candidate) => candidate.bridge === bridge)?.name
    const parsed = written.flatMap(parseCidrAddress)
    const nic = written.length === 0 ? `the NIC on ${bridge}` : `the address ${written.join(', ')} on ${bridge}`
    if (tag !== undefined) skipped.push([nic, `it is in VLAN ${tag}`])
    else if (network === undefined) skipped.push([nic, 'no network of the lab uses this bridge'])
    else if (parsed.length === 0) skipped.push([nic, 'it has no static address'])
    else if (Object.hasOwn(addresses, network)) skipped.push([nic, `the guest already has a NIC in "${network}"`])
    else addresses[network] = { network, addresses: parsed, gateways, port: null, line: null }
  }
  return { addresses, skipped }
}
