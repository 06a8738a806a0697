/** Who can reach what in a lab, and what a change opens and closes. */
import { anywhere, type Flow, type Host, type Lab, type Renderer, type Traffic } from '../../../renderers/renderer.ts'

/** Everybody in `from` reaches every host in `to` at every port in `at`. */
export interface Passage {
  /** Names of hosts, subnets, addresses, or "anywhere". */
  readonly from: readonly string[]
  /** Names of hosts. */
  readonly to: readonly string[]
  /** "tcp 53", "udp 60000–60050", "vrrp", "all other ports". */
  readonly at: readonly string[]
}

export interface ReachChange {
  /** The riskiest first: who comes from furthest. */
  readonly opens: readonly Passage[]
  readonly closes: readonly Passage[]
}

/** From one lab to the other. `renderers` know what each lets in. */
export function reachChange(before: Lab, after: Lab, renderers: readonly Renderer[]): ReachChange {
  const labs = [before, after]
  const filtered = labs.map((lab) => new Set(filtersOf(lab, renderers).flatMap(({ hosts }) => hosts)))
  // A guest that comes or goes is as open as its network, and what a new filter lets in was let in before.
  const lasting = Object.keys(before.hosts).filter((host) => Object.hasOwn(after.hosts, host))
  const steady = lasting.filter((host) => filtered.every((hosts) => hosts.has(host)))
  const [was, is] = labs.map((lab, side) => {
    const flows = filtersOf(lab, renderers).flatMap((filter) => filter.flows)
    const kept = flows.map((flow) => ({ ...flow, to: flow.to.filter((host) => steady.includes(host)) }))
    const open = lasting.filter((host) => filtered[side]?.has(host) !== true)
    return singlesOf(lab, [...(lab.flows ?? []), ...kept], open)
  }) as [Singles, Singles]
  return { opens: joined(missingIn(was, is)), closes: joined(missingIn(is, was)) }
}

/** All that is let in, the services' own needs included. */
export function flowsOf(lab: Lab, renderers: readonly Renderer[]): readonly Flow[] {
  return [...(lab.flows ?? []), ...filtersOf(lab, renderers).flatMap(({ flows }) => flows)]
}

interface Single {
  readonly from: string
  readonly to: string
  readonly at: string
}

type Singles = ReadonlyMap<string, Single>

export const everything = 'all other ports'
/** Addresses of hosts that are named already, and those of machines that have none yet (DHCP). */
const moving = ''

function filtersOf(lab: Lab, renderers: readonly Renderer[]) {
  return renderers.flatMap((renderer) => renderer.filtering?.(lab) ?? [])
}

/** `open`: hosts that turn nobody away. */
function singlesOf(lab: Lab, flows: readonly Flow[], open: readonly string[]): Singles {
  const names = namesIn(lab)
  const needed = flows.flatMap((flow) => {
    const sources = sourcesOf(lab, flow).flatMap((address) => names.get(address) ?? address)
    const from = [...new Set(sources.filter((source) => source !== moving))]
    const at = flow.traffic.flatMap(portsOf)
    return from.flatMap((source) => flow.to.flatMap((to) => at.map((port) => ({ from: source, to, at: port }))))
  })
  const all = [...needed, ...open.map((to) => ({ from: anywhere, to, at: everything }))]
  return new Map(all.map((single) => [JSON.stringify([single.from, single.to, single.at]), single]))
}

/** Where anybody may come from by one network only, that is whoever is in it. */
function sourcesOf(lab: Lab, { from, network }: Flow): readonly string[] {
  if (from !== null) return from
  const subnets = network === null ? [] : (lab.networks[network]?.subnets ?? [])
  return subnets.length === 0 ? [anywhere] : subnets
}

function namesIn({ hosts, networks }: Lab): ReadonlyMap<string, string> {
  const addressesOf = ({ addresses }: Host) => Object.values(addresses).flatMap((attachment) => attachment.addresses)
  const own = Object.values(hosts).flatMap((host) => addressesOf(host).map(({ ip }) => [ip, host.name] as const))
  const shared = Object.values(networks).flatMap(({ router, virtual }) => [
    ...router,
    ...Object.values(virtual ?? {}).flat(),
  ])
  return new Map([...['0.0.0.0', '::', ...shared].map((ip) => [ip, moving] as const), ...own])
}

function portsOf(traffic: Traffic): readonly string[] {
  if (!('ports' in traffic)) return [traffic.protocol]
  return traffic.ports.map((port) => `${traffic.protocol} ${typeof port === 'number' ? port : port.join('–')}`)
}

/** What `one` does not have. What anybody could do before is no news of somebody. */
function missingIn(one: Singles, other: Singles): readonly Single[] {
  const has = (single: Single) => one.has(JSON.stringify([single.from, single.to, single.at]))
  return [...other.values()].filter((single) => !has(single) && !has({ ...single, from: anywhere }))
}

/** As few lines as say the same. */
function joined(singles: readonly Single[]): readonly Passage[] {
  const whole = singles.map(({ from, to, at }): Passage => ({ from: [from], to: [to], at: [at] }))
  const merged = (['at', 'to', 'from'] as const).reduce(mergedBy, whole)
  const others = merged.filter(({ from, to }) => from.length > 1 || to.length > 1 || from[0] !== to[0])
  return others.toSorted((a, b) => distance(b) - distance(a) || (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1))
}

function mergedBy(passages: readonly Passage[], part: keyof Passage): readonly Passage[] {
  const found = new Map<string, Passage>()
  for (const passage of passages) {
    const key = JSON.stringify({ ...passage, [part]: null })
    const known = found.get(key)
    found.set(key, known === undefined ? passage : { ...known, [part]: [...known[part], ...passage[part]].toSorted() })
  }
  return [...found.values()]
}

/** From anywhere, from an address that is no host's, from hosts of the lab. */
function distance({ from }: Passage): number {
  if (from.includes(anywhere)) return 2
  return from.some((source) => /[.:]/.test(source)) ? 1 : 0
}
