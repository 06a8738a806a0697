/** The address by which a host was reached is one that it has, whatever its files say. */
import type { LinkFact, Remark, RunningHost, Spot } from '../../../../renderers/renderer.ts'
import { physicalFoot, type PhysicalFoot } from './attachment.ts'

type Link = LinkFact & { readonly at: Spot }

/**
 * The feet, with those that only the kernel knows. Where none has the address, and the host stands somewhere, somebody else passes it on: then they are
 * as they were. `links`: interfaces of which no VPN is one.
 */
export function reachedFoot(
  host: RunningHost,
  links: readonly Link[],
  feet: readonly PhysicalFoot[],
  reached: string | null,
  remarks: Remark[],
): readonly PhysicalFoot[] {
  const has = ({ addresses }: PhysicalFoot) => addresses.some((address) => ipOf(address) === reached)
  if (reached !== null && feet.some(has)) return marked(feet, has)
  const found = (host.standing ?? []).find(({ address }) =>
    reached === null ? !address.includes(':') : ipOf(address) === reached,
  )
  const leased = links.find(({ byDhcp, gateways }) => byDhcp === true && gateways.length === 0)
  if (found === undefined && leased === undefined && feet.length > 0) return feet
  const address = found?.address ?? (reached === null ? null : `${reached}/${reached.includes(':') ? 128 : 32}`)
  if (address === null) return feet
  // Where the kernel tells which interface it is, no other one stands in for it.
  const others = found === undefined ? (leased ?? links[0]) : undefined
  const link = links.find(({ interface: name }) => name === found?.interface) ?? others
  const at = link?.at ?? { host: host.name, path: '/etc/network/interfaces', line: 0 }
  const name = found?.interface ?? link?.interface ?? 'eth0'
  const what = `${host.name} was reached by ${address.split('/')[0]}, and no file says more of that address`
  if (found === undefined) remarks.push({ at, message: `${what}: the lab has it on ${name}, without its prefix` })
  const same = feet.find(({ bridge, port }) => (bridge ?? port) === name)
  const none: Link = { kind: 'link', interface: name, ports: null, addresses: [], gateways: [], mtu: null, at }
  const foot = same ?? physicalFoot(host.name, link ?? none)
  const added: PhysicalFoot = { ...foot, addresses: [...foot.addresses, address], isReached: true }
  return same === undefined ? [...feet, added] : feet.map((one) => (one === same ? added : one))
}

function marked(feet: readonly PhysicalFoot[], has: (foot: PhysicalFoot) => boolean): readonly PhysicalFoot[] {
  return feet.map((foot) => (has(foot) ? { ...foot, isReached: true } : foot))
}

function ipOf(address: string): string {
  return address.split('/')[0] ?? ''
}
