/** The guests that the nodes know of. */
import type { Attachment, Host, Lab, Remark } from '../../../renderers/renderer.ts'
import type { FactOf } from './facts-of.ts'
import { withPrefix } from './networks/with-prefix.ts'

/** A guest whose node was not named, or does not know its address, is left out and named in `remarks`. `nodes`: those of the lab. */
export function guestsIn(
  facts: readonly FactOf<'guest'>[],
  nodes: readonly string[],
  networks: Lab['networks'],
  remarks: Remark[],
): readonly Host[] {
  return facts.flatMap(({ at, name, type, vmid, node, feet: cards, create, memoryMiB }): readonly Host[] => {
    // It becomes the name of a file.
    if (!/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) {
      remarks.push({ at, message: `the guest ${vmid} was left out: no host of a lab can have its name` })
      return []
    }
    if (!nodes.includes(node)) {
      remarks.push({
        at,
        message: `the guest "${name}" (${vmid}) was left out: it is on "${node}", which was not named`,
      })
      return []
    }
    const attachments = cards.flatMap(({ bridge, tag, addresses, gateways }): readonly Attachment[] => {
      // In a VLAN of the bridge it is in another network.
      const network = tag === undefined ? Object.values(networks).find((one) => one.bridge === bridge) : undefined
      const known = addresses.flatMap(withPrefix)
      if (network === undefined || known.length === 0) return []
      return [{ network: network.name, addresses: known, gateways, port: null, line: null }]
    })
    if (attachments.length === 0) {
      const message = `the guest "${name}" (${vmid}) was left out: it has no fixed address in a network of the lab`
      remarks.push({ at, message })
      return []
    }
    const addresses = Object.fromEntries(attachments.map((attachment) => [attachment.network, attachment]))
    const guest = { type, vmid, node, ...(create === undefined ? {} : { create }) }
    const memory = memoryMiB === undefined ? {} : { memoryMiB }
    return [{ name, kind: 'guest', title: name, platform: 'debian', id: null, tags: [], ...memory, addresses, guest }]
  })
}
