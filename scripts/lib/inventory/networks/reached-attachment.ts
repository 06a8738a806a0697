/** The address by which a host was reached is one that it has, whatever its files say. */
import type { LinkFact, Remark, RunningHost, Spot } from '../../../../renderers/renderer.ts'
import { physicalAttachment, type PhysicalAttachment } from './attachment.ts'

type Link = LinkFact & { readonly at: Spot }

/**
 * The attachments, with those that only the kernel knows. Where none has the address, and the host stands somewhere, somebody else passes it on: then they are
 * as they were. `links`: interfaces of which no VPN is one.
 */
export function reachedAttachment(
  host: RunningHost,
  links: readonly Link[],
  attachments: readonly PhysicalAttachment[],
  reached: string | null,
  remarks: Remark[],
): readonly PhysicalAttachment[] {
  const has = ({ addresses }: PhysicalAttachment) => addresses.some((address) => ipOf(address) === reached)
  if (reached !== null && attachments.some(has)) return marked(attachments, has)
  const found = (host.standing ?? []).find(({ address }) =>
    reached === null ? !address.includes(':') : ipOf(address) === reached,
  )
  const leased = links.find(({ byDhcp, gateways }) => byDhcp === true && gateways.length === 0)
  if (found === undefined && leased === undefined && attachments.length > 0) return attachments
  const address = found?.address ?? (reached === null ? null : `${reached}/${reached.includes(':') ? 128 : 32}`)
  if (address === null) return attachments
  // Where the kernel tells which interface it is, no other one stands in for it.
  const others = found === undefined ? (leased ?? links[0]) : undefined
  const link = links.find(({ interface: name }) => name === found?.interface) ?? others
  const at = link?.at ?? { host: host.name, path: '/etc/network/interfaces', line: 0 }
  const name = found?.interface ?? link?.interface ?? 'eth0'
  const what = `${host.name} was reached by ${address.split('/')[0]}, and no file says more of that address`
  if (found === undefined) remarks.push({ at, message: `${what}: the lab has it on ${name}, without its prefix` })
  const same = attachments.find(({ bridge, port }) => (bridge ?? port) === name)
  const none: Link = { kind: 'link', interface: name, ports: null, addresses: [], gateways: [], mtu: null, at }
  const attachment = same ?? physicalAttachment(host.name, link ?? none)
  const added: PhysicalAttachment = { ...attachment, addresses: [...attachment.addresses, address], isReached: true }
  return same === undefined ? [...attachments, added] : attachments.map((one) => (one === same ? added : one))
}

function marked(
  attachments: readonly PhysicalAttachment[],
  has: (attachment: PhysicalAttachment) => boolean,
): readonly PhysicalAttachment[] {
  return attachments.map((attachment) => (has(attachment) ? { ...attachment, isReached: true } : attachment))
}

function ipOf(address: string): string {
  return address.split('/')[0] ?? ''
}
