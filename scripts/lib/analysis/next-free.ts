/** What is free for the next host, network or router: what no file of the lab speaks of, also while it has mistakes. */
import type { Json } from '../../../renderers/shared/model/lab.ts'
import { remedyForName } from '../../../renderers/shared/nearest.ts'
import { freeAddress } from '../definition/address.ts'
import type { Draft } from '../definition/resolve/draft.ts'
import { FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'

/** One address for each subnet of the network, in their order, clear of ranges. Throws a FailureError where there is none. */
export function nextAddresses({ lab, mentioned, leased }: Draft, name: string | undefined): readonly string[] {
  const network = name !== undefined && Object.hasOwn(lab.networks, name) ? lab.networks[name] : undefined
  if (network === undefined) {
    const known = Object.values(lab.networks).flatMap((one) => (one.subnets.length > 0 ? [one.name] : []))
    const what = name === undefined ? 'no network was named' : `there is no network "${name}"`
    throw none(
      'usage',
      what,
      `write quorate next address NETWORK; ${remedyForName(name ?? '', known, 'network with subnets')}`,
    )
  }
  if (network.subnets.length === 0) {
    const what = `"${network.name}" has no subnets: each of its hosts is in a subnet of its own`
    throw none('usage', what, 'use the address that your provider gave the host, or add "subnets:" in networks.yaml')
  }
  const free = network.subnets.flatMap((subnet) => freeAddress(subnet, mentioned, leased) ?? [])
  if (free.length > 0) return free
  throw none(
    'range-exhausted',
    `"${network.name}" is full (${network.subnets.join(', ')})`,
    'add a subnet to it in networks.yaml',
  )
}

/** Proxmox VE takes 100 and more. */
export function nextVmid({ lab }: Draft): number {
  return behind(
    Object.values(lab.hosts).flatMap(({ guest }) => guest?.vmid ?? []),
    100,
    999_999_999,
    'VMID',
  )
}

/** virtual_router_id, 1–255 (RFC 5798): a number that no service has for an id, so that it is free in every network. */
export function nextRouterId({ lab }: Draft): number {
  return behind(
    Object.values(lab.services).flatMap((service) => numbersAt(service, 'id')),
    1,
    255,
    'virtual router id',
  )
}

/** Behind the service's highest port, and nobody else's in the lab. Throws a FailureError where the service has none. */
export function nextPort({ lab }: Draft, service: string | undefined): number {
  const ports = Object.entries(lab.services).map(([name, value]) => ({ name, own: numbersAt(value, 'port') }))
  const own = ports.find(({ name }) => name === service)?.own ?? []
  if (own.length === 0) {
    const known = ports.flatMap((one) => (one.own.length > 0 ? [one.name] : []))
    const what = service === undefined ? 'no service was named' : `no port of "${service}" is written in the lab`
    throw none(
      'usage',
      what,
      `write quorate next port SERVICE; ${remedyForName(service ?? '', known, 'service with a port')}`,
    )
  }
  const { port, otherPorts = [] } = lab.management
  const taken = new Set([port, ...otherPorts, ...ports.flatMap((one) => one.own)])
  for (let next = Math.max(...own) + 1; next <= 65_535; next += 1) if (!taken.has(next)) return next
  throw none('range-exhausted', `no port above those of "${service}" is free`, 'choose one below them')
}

/** The one behind the highest, else the lowest that is free. */
function behind(taken: readonly number[], least: number, most: number, what: string): number {
  const next = Math.max(least - 1, ...taken) + 1
  if (next <= most) return next
  for (let low = least; low <= most; low += 1) if (!taken.includes(low)) return low
  throw none('range-exhausted', `every ${what} from ${least} to ${most} is taken`, 'remove one from the lab first')
}

/** Numbers behind a key, however deep. */
function numbersAt(value: Json, key: string): readonly number[] {
  if (value === null || typeof value !== 'object') return []
  return Object.entries(value).flatMap(([name, inner]: [string, Json]) =>
    name === key && typeof inner === 'number' ? [inner] : numbersAt(inner, key),
  )
}

function none(code: FailureCode, what: string, next: string): FailureError {
  return new FailureError({ code, what, where: 'next', now: 'nothing was changed', next }, 2)
}
