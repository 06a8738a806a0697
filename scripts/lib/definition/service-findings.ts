/** What the services themselves find wrong with a lab. */
import {
  builtinGroups,
  networkPlace,
  netId,
  nodesIn,
  type Finding,
  type Lab,
  type Network,
  type Place,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { doubt, mistake } from '../../../renderers/shared/model/mistake.ts'
import type { Draft, Unsure } from './resolve/draft.ts'
import { nearest } from '../../../renderers/shared/nearest.ts'
import { groupsIn } from './service-settings.ts'

/**
 * Asks the services that the lab runs. What they say only because of a mistake that `general` names already is left out: a service takes the
 * name of what could not be understood for a mistake, and what it should hold for missing.
 */
export function serviceFindings(
  draft: Draft,
  renderers: readonly Renderer[],
  general: readonly Finding[],
  valueAt: (place: Place) => unknown,
): readonly Finding[] {
  const { lab, unsure } = draft
  const said = [
    ...running(lab, renderers).flatMap((renderer) => renderer.problems(lab)),
    ...renderers.flatMap(({ service, missed }) =>
      Object.hasOwn(lab.services, service) || unsure.services.has(service) ? [] : (missed?.(lab) ?? []),
    ),
  ]
  const certain = isWhole(unsure) ? said : said.filter((finding) => isCertain(finding, unsure, valueAt))
  return certain.filter(({ at }) => !general.some((other) => isWithin(at, other.at)))
}

function isWhole({ hosts, networks, services, files }: Unsure): boolean {
  return networks !== null && hosts.size + networks.size + services.size + files.size === 0
}

function isCertain({ severity, at, message }: Finding, unsure: Unsure, valueAt: (place: Place) => unknown): boolean {
  if (severity === 'warning' || unsure.networks === null || unsure.files.has(at.file)) return false
  const groups = unsure.hosts.size > 0 ? builtinGroups : []
  const names = [...unsure.hosts, ...unsure.tags, ...groups, ...unsure.networks, ...unsure.services]
  return !names.some((name) => at.path.includes(name) || valueAt(at) === name || mentions(message, name))
}

/** Whether a place is another, or inside of it. */
function isWithin(place: Place, other: Place): boolean {
  return place.file === other.file && other.path.every((step, index) => String(step) === String(place.path[index]))
}

/** As a word of its own. */
function mentions(message: string, name: string): boolean {
  return message.split(/[^\p{L}\p{N}_-]+/u).includes(name)
}

/**
 * Networks that nothing brings to a node which stands in them: their carrier is a service, but none that carries them. To be asked of a lab
 * without mistakes only.
 */
export function uncarriedNetworks(lab: Lab, renderers: readonly Renderer[]): readonly Finding[] {
  const networks = Object.values(lab.networks)
  const without = (provided: ReadonlySet<string>, network: string) =>
    nodesIn(lab, network).filter((node) => !provided.has(netId(network, node.name)))
  const named = new Set(networks.map(({ carrier }) => carrier))
  const all = running(lab, renderers)
  // To ask every service for its groups takes a while, and a carrier is nearly always named by its own service.
  const own = providedBy(
    lab,
    all.filter(({ service }) => named.has(service)),
  )
  if (networks.every(({ name, carrier }) => carrier === 'physical' || without(own, name).length === 0)) return []
  const provided = providedBy(lab, all)
  const isBrought = ({ name }: Network) => nodesIn(lab).some((node) => provided.has(netId(name, node.name)))
  const carriers = new Set(['physical', ...networks.filter(isBrought).map(({ carrier }) => carrier)])
  return networks.flatMap(({ name, carrier }) => {
    if (carrier === 'physical') return []
    const left = without(provided, name)
    if (left.length === 0) return []
    const message = `${carrier} does not carry the network "${name}" to ${left.map((node) => node.name).join(', ')}`
    const help = carriers.has(carrier)
      ? `add "${name}" to services/${carrier}.yaml, or name another carrier`
      : `name another carrier: ${[...carriers].join(', ')}`
    return [mistake('network-not-carried', networkPlace(name, 'carrier'), message, help)]
  })
}

function providedBy(lab: Lab, renderers: readonly Renderer[]): ReadonlySet<string> {
  const groups = renderers.flatMap((renderer) => groupsIn(lab, renderer))
  return new Set(groups.flatMap(({ members }) => members.flatMap(({ provides }) => provides)))
}

/**
 * Virtual routers that nobody plays: no service speaks VRRP in the network, and no file of the user's own names the address. To be asked of a lab without
 * mistakes, that has its flows.
 */
export function unheldRouters({ networks, flows = [], files }: Lab): readonly Finding[] {
  const played = new Set(
    flows.filter(({ traffic }) => traffic.some(({ protocol }) => protocol === 'vrrp')).map(({ network }) => network),
  )
  const isNamed = (ip: string) => Object.values(files).some((text) => text.includes(ip) || text.includes('.router'))
  return Object.values(networks).flatMap(({ name, router }) => {
    if (router.length === 0 || played.has(name) || router.some(isNamed)) return []
    const message = `no host has ${router.join(', ')}, the address of the router of "${name}": hosts that use it as their gateway reach nothing`
    const help = 'let a service of the lab hold the address, or remove "router:"'
    return [{ ...doubt('router-unheld', networkPlace(name, 'router'), message, help), onKey: true }]
  })
}

/** A file in services/ that is no service's. */
export function unknownService(path: string, service: string, renderers: readonly Renderer[]): Finding {
  const known = renderers.map((renderer) => renderer.service)
  const meant = nearest(service, known)
  const help = meant === null ? `choose one of ${known.join(', ')}` : `did you mean services/${meant}.yaml?`
  return mistake('unknown-service', { file: path, path: [] }, `there is no service "${service}"`, help)
}

function running(lab: Lab, renderers: readonly Renderer[]): readonly Renderer[] {
  return renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
}
