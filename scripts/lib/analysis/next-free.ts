/** Finds the next address, VMID, router ID or port that no file of the lab uses. Works even if the lab has errors. */
import type { Json } from '../../../renderers/shared/model/lab.ts'
import { formatDidYouMean } from '../../../renderers/shared/did-you-mean.ts'
import { nextFreeIpInSubnet } from '../../../renderers/shared/network/subnet.ts'
import type { LabDraft } from '../definition/resolve/draft.ts'
import { failed, type FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { filterValues } from '../../../renderers/shared/collections.ts'

/**
 * Returns one free address per subnet of the network, in subnet order and outside reserved ranges. One of the
 * `earlier` addresses is returned only if its subnet has no other. Throws a FailureError if there is none.
 */
export function nextFreeIpPerSubnet(
  resolved: LabDraft,
  name: string | undefined,
  earlier: readonly string[] = [],
): readonly string[] {
  const { lab, mentionedAddresses, mentionedRanges } = resolved
  if (name === undefined || !Object.hasOwn(lab.networks, name)) {
    const candidates = Object.keys(filterValues(lab.networks, ({ subnets }) => subnets.length > 0))
    const what = name === undefined ? 'no network was specified' : `there is no network "${name}"`
    const help = formatDidYouMean(name ?? '', candidates, 'network with subnets')
    throw nextFreeError('usage', what, `run quorate next address NETWORK; ${help}`)
  }
  const { subnets } = lab.networks[name]!
  if (subnets.length === 0) {
    const next = 'use the address that your provider assigned to the host, or add "subnets:" in networks.yaml'
    throw nextFreeError('usage', `"${name}" has no subnets, because each of its hosts is in its own subnet`, next)
  }
  const everUsed = new Set([...mentionedAddresses, ...earlier])
  const findFree = (subnet: string, taken: ReadonlySet<string>) => nextFreeIpInSubnet(subnet, taken, mentionedRanges)
  const free = subnets.flatMap((subnet) => findFree(subnet, everUsed) ?? findFree(subnet, mentionedAddresses) ?? [])
  if (free.length > 0) return free
  const what = `"${name}" has no free address (${subnets.join(', ')})`
  throw nextFreeError('range-exhausted', what, 'add a subnet to it in networks.yaml')
}

/** Proxmox VE requires VMIDs of 100 or more. */
export function nextFreeVmid({ lab }: LabDraft, reserved: readonly number[] = []): number {
  const hosts = [...Object.values(lab.hosts), ...Object.values(lab.guestsToDestroy ?? {}).map(({ host }) => host)]
  const taken = hosts.flatMap(({ guest }) => guest?.vmid ?? [])
  return nextFreeNumber([...taken, ...reserved], 100, 999_999_999, 'VMID')
}

/**
 * Returns a free virtual_router_id, 1–255 (RFC 5798). No service uses the number as an id, so it is free in every
 * network.
 */
export function nextFreeVrrpRouterId({ lab }: LabDraft): number {
  const taken = Object.values(lab.services).flatMap((service) => numbersUnderKey(service, 'id'))
  return nextFreeNumber(taken, 1, 255, 'virtual router ID')
}

/**
 * The first port above the service's highest that nothing else in the lab uses. Throws a FailureError if the service
 * has no port.
 */
export function nextFreePort({ lab }: LabDraft, service: string | undefined): number {
  const ports = Object.entries(lab.services).map(([name, value]) => ({ name, own: numbersUnderKey(value, 'port') }))
  const own = ports.find(({ name }) => name === service)?.own ?? []
  if (own.length === 0) {
    const candidates = ports.flatMap((entry) => (entry.own.length > 0 ? [entry.name] : []))
    const what = service === undefined ? 'no service was specified' : `the lab defines no port for "${service}"`
    const help = formatDidYouMean(service ?? '', candidates, 'service with a port')
    throw nextFreeError('usage', what, `run quorate next port SERVICE; ${help}`)
  }
  const { port, otherPorts = [] } = lab.management
  const taken = new Set([port, ...otherPorts, ...ports.flatMap((entry) => entry.own)])
  for (let next = Math.max(...own) + 1; next <= 65_535; next += 1) if (!taken.has(next)) return next
  const what = `there is no free port above those that "${service}" uses`
  throw nextFreeError('range-exhausted', what, 'choose a lower port')
}

/** The highest number taken plus one or, if that exceeds `max`, the lowest free number. */
function nextFreeNumber(taken: readonly number[], min: number, max: number, noun: string): number {
  const next = Math.max(min - 1, ...taken) + 1
  if (next <= max) return next
  for (let low = min; low <= max; low += 1) if (!taken.includes(low)) return low
  const what = `every ${noun} from ${min} to ${max} is in use`
  throw nextFreeError('range-exhausted', what, 'remove one from the lab first')
}

/** Collects the numeric values of `key` at any depth. */
function numbersUnderKey(value: Json, key: string): readonly number[] {
  if (value === null || typeof value !== 'object') return []
  return Object.entries(value).flatMap(([name, inner]: [string, Json]) =>
    name === key && typeof inner === 'number' ? [inner] : numbersUnderKey(inner, key),
  )
}

function nextFreeError(code: FailureCode, what: string, next: string): FailureError {
  return failed(code, 'next', { what, now: 'nothing was changed', next, exit: 2 })
}
