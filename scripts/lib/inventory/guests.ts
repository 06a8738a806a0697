/** The guests that the nodes know of. */
import type { Attachment, Host, Lab, Remark } from '../../../renderers/renderer.ts'
import type { FactOf } from './facts-of.ts'
import { withPrefix } from './networks/with-prefix.ts'

/** Every guest and every address is either in the lab or named in `remarks`. `nodes`: those of the lab. */
export function guestsIn(
  facts: readonly FactOf<'guest'>[],
  nodes: readonly string[],
  networks: Lab['networks'],
  remarks: Remark[],
): readonly Host[] {
  const guests = new Map<string, Host>()
  for (const fact of facts.toSorted((a, b) => a.vmid - b.vmid)) {
    const { at, name, type, vmid, node, create, memoryMiB, whyNoCreate } = fact
    const remark = (message: string) => remarks.push({ at, message })
    // It becomes the name of a file.
    if (!/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) {
      remark(`the guest ${vmid} was left out: no host of a lab can have its name`)
      continue
    }
    const guest = `the guest "${name}" (${vmid})`
    const { addresses, leftOut } = attachmentsOf(fact, networks)
    const why = whyLeftOut(fact, nodes, guests.get(name), Object.keys(addresses).length)
    if (why !== null) {
      remark(`${guest} was left out: ${why}`)
      continue
    }
    for (const [nic, reason] of leftOut) remark(`${nic} of ${guest} was left out: ${reason}`)
    if (whyNoCreate !== undefined) remark(`${guest} has no "create": ${whyNoCreate}`)
    const keys = { type, vmid, node, ...(create === undefined ? {} : { create }) }
    const memory = memoryMiB === undefined ? {} : { memoryMiB }
    const host = { name, kind: 'guest', title: name, platform: 'debian', id: null, tags: [] } as const
    guests.set(name, { ...host, ...memory, addresses, guest: keys })
  }
  return [...guests.values()]
}

function whyLeftOut(
  { name, node, isTemplate }: FactOf<'guest'>,
  nodes: readonly string[],
  namesake: Host | undefined,
  attachments: number,
): string | null {
  if (isTemplate === true) return 'it is a template'
  if (!nodes.includes(node)) return `it is on "${node}", which was not named`
  if (nodes.includes(name)) return 'a node has the same name'
  if (namesake !== undefined) return `the guest ${namesake.guest?.vmid} has the same name`
  return attachments === 0 ? 'it has no fixed address in a network of the lab' : null
}

interface Attachments {
  readonly addresses: Host['addresses']
  readonly leftOut: readonly (readonly [nic: string, why: string])[]
}

/** In each network a lab has the guest's first untagged NIC, as a deployment does. */
function attachmentsOf({ feet: nics }: FactOf<'guest'>, networks: Lab['networks']): Attachments {
  const addresses: Record<string, Attachment> = {}
  const leftOut: [string, string][] = []
  for (const { bridge, tag, addresses: written, gateways } of nics) {
    const network = Object.values(networks).find((one) => one.bridge === bridge)?.name
    const known = written.flatMap(withPrefix)
    const nic = written.length === 0 ? `the NIC on ${bridge}` : `the address ${written.join(', ')} on ${bridge}`
    if (tag !== undefined) leftOut.push([nic, `it is in VLAN ${tag}`])
    else if (network === undefined) leftOut.push([nic, 'no network of the lab has this bridge'])
    else if (known.length === 0) leftOut.push([nic, 'it has no fixed address'])
    else if (Object.hasOwn(addresses, network)) leftOut.push([nic, `the guest already has a NIC in "${network}"`])
    else addresses[network] = { network, addresses: known, gateways, port: null, line: null }
  }
  return { addresses, leftOut }
}
