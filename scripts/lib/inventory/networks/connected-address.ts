/** Makes sure that the address at which quorate reached a host is imported, even if no file on the host mentions it. */
import type {
  InterfaceImportFact,
  ImportRemark,
  RunningHost,
  HostFileLocation,
} from '../../../../renderers/renderer.ts'
import { createPhysicalNetworkAttachment, type PhysicalNetworkAttachment } from './attachment.ts'

type Link = InterfaceImportFact & { readonly at: HostFileLocation }

/**
 * Returns the attachments, plus any that only the kernel knows. If the host has attachments but does not own the
 * address at which it was reached, another machine forwards that address and nothing is added. `links` are the
 * interfaces that do not belong to a VPN.
 */
export function addSshAddressToAttachments(
  host: RunningHost,
  links: readonly Link[],
  attachments: readonly PhysicalNetworkAttachment[],
  reached: string | null,
  remarks: ImportRemark[],
): readonly PhysicalNetworkAttachment[] {
  const hasReachedIp = ({ addresses }: PhysicalNetworkAttachment) =>
    addresses.some((address) => stripPrefix(address) === reached)
  if (reached !== null && attachments.some(hasReachedIp)) return markAsReached(attachments, hasReachedIp)
  const found = (host.standing ?? []).find(({ address, interface: name }) =>
    reached === null ? name !== 'lo' && !address.includes(':') : stripPrefix(address) === reached,
  )
  const leased = links.find(({ byDhcp, gateways }) => byDhcp === true && gateways.length === 0)
  if (found === undefined && leased === undefined && attachments.length > 0) return attachments
  const address = found?.address ?? (reached === null ? null : `${reached}/${reached.includes(':') ? 128 : 32}`)
  if (address === null) return attachments
  // Guess the interface only if the kernel did not report it.
  const fallback = found === undefined ? (leased ?? links[0]) : undefined
  const link = links.find(({ interface: name }) => name === found?.interface) ?? fallback
  const at = link?.at ?? { host: host.name, path: '/etc/network/interfaces', line: 0 }
  const name = found?.interface ?? link?.interface ?? 'eth0'
  const what = `${host.name} was reached at ${address.split('/')[0]}, but no configuration file defines that address`
  if (found === undefined)
    remarks.push({ at, message: `${what}, so it was imported on ${name} without its real prefix length` })
  const existing = attachments.find(({ bridge, port }) => (bridge ?? port) === name)
  const emptyLink: Link = { kind: 'link', interface: name, ports: null, addresses: [], gateways: [], mtu: null, at }
  const attachment = existing ?? createPhysicalNetworkAttachment(host.name, link ?? emptyLink)
  const added: PhysicalNetworkAttachment = {
    ...attachment,
    addresses: [...attachment.addresses, address],
    isReached: true,
  }
  return existing === undefined
    ? [...attachments, added]
    : attachments.map((other) => (other === existing ? added : other))
}

function markAsReached(
  attachments: readonly PhysicalNetworkAttachment[],
  hasReachedIp: (attachment: PhysicalNetworkAttachment) => boolean,
): readonly PhysicalNetworkAttachment[] {
  return attachments.map((attachment) => (hasReachedIp(attachment) ? { ...attachment, isReached: true } : attachment))
}

function stripPrefix(address: string): string {
  return address.split('/')[0] ?? ''
}
