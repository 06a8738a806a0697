/** Collects the problems that the services find in a lab. */
import {
  builtinHostGroups,
  networkLabPath,
  networkAttachmentId,
  listNodes,
  type Finding,
  type Lab,
  type Network,
  type LabPath,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { errorFinding } from '../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab, UnresolvedItems } from './resolve/draft.ts'
import { closestNameByEditDistance } from '../../../renderers/shared/did-you-mean.ts'
import { cachedServiceAvailabilityGroups } from './service-settings.ts'
import { addUnknownAddressErrors } from './unknown-address-problems.ts'

/**
 * Runs the checks of the lab's services. Drops errors that merely follow from an error in `general`. For example, a
 * service would report an item that failed to resolve as unknown, and the item's contents as missing.
 */
export function collectServiceConfigProblems(
  draft: PartiallyResolvedLab,
  renderers: readonly Renderer[],
  general: readonly Finding[],
  valueAt: (location: LabPath) => unknown,
): readonly Finding[] {
  const { lab, unresolved } = draft
  const reported = [
    ...addUnknownAddressErrors(lab, (checked) =>
      enabledRenderers(lab, renderers).flatMap((renderer) => renderer.problems(checked)),
    ),
    ...renderers.flatMap(({ service, missed }) =>
      Object.hasOwn(lab.services, service) || unresolved.services.has(service) ? [] : (missed?.(lab) ?? []),
    ),
  ]
  const certain = isFullyResolved(unresolved)
    ? reported
    : reported.filter((finding) => isCertain(finding, unresolved, valueAt))
  return certain.filter(({ at }) => !general.some((other) => isWithin(at, other.at)))
}

function isFullyResolved({ hosts, networks, services, files }: UnresolvedItems): boolean {
  return networks !== null && hosts.size + networks.size + services.size + files.size === 0
}

function isCertain(
  { severity, at, message }: Finding,
  unresolved: UnresolvedItems,
  valueAt: (location: LabPath) => unknown,
): boolean {
  if (severity === 'warning' || unresolved.networks === null || unresolved.files.has(at.file)) return false
  const groups = unresolved.hosts.size > 0 ? builtinHostGroups : []
  const names = [...unresolved.hosts, ...unresolved.tags, ...groups, ...unresolved.networks, ...unresolved.services]
  return !names.some((name) => at.path.includes(name) || valueAt(at) === name || mentions(message, name))
}

/** Whether `location` equals `other` or is nested in it. */
function isWithin(location: LabPath, other: LabPath): boolean {
  return (
    location.file === other.file && other.path.every((step, index) => String(step) === String(location.path[index]))
  )
}

/** Matches whole words only. */
function mentions(message: string, name: string): boolean {
  return message.split(/[^\p{L}\p{N}_-]+/u).includes(name)
}

/**
 * A network can name a service, such as a VPN, as its carrier. Reports the networks that this service does not provide
 * to every attached node. The lab must have no errors.
 */
export function networkCarrierMissingErrors(lab: Lab, renderers: readonly Renderer[]): readonly Finding[] {
  const networks = Object.values(lab.networks)
  const nodesWithout = (provided: ReadonlySet<string>, network: string) =>
    listNodes(lab, network).filter((node) => !provided.has(networkAttachmentId(network, node.name)))
  const named = new Set(networks.map(({ carrier }) => carrier))
  const all = enabledRenderers(lab, renderers)
  // Computing the groups of all services is slow. So the services that networks name as their carriers are checked
  // first, which is nearly always enough.
  const providedByCarriers = providedIds(
    lab,
    all.filter(({ service }) => named.has(service)),
  )
  if (
    networks.every(({ name, carrier }) => carrier === 'physical' || nodesWithout(providedByCarriers, name).length === 0)
  )
    return []
  const provided = providedIds(lab, all)
  const isProvided = ({ name }: Network) =>
    listNodes(lab).some((node) => provided.has(networkAttachmentId(name, node.name)))
  const carriers = new Set(['physical', ...networks.filter(isProvided).map(({ carrier }) => carrier)])
  return networks.flatMap(({ name, carrier }) => {
    if (carrier === 'physical') return []
    const missing = nodesWithout(provided, name)
    if (missing.length === 0) return []
    const message = `${carrier} does not provide the network "${name}" on ${missing.map((node) => node.name).join(', ')}`
    const help = carriers.has(carrier)
      ? `add "${name}" to services/${carrier}.yaml, or choose another carrier`
      : `choose another carrier: ${[...carriers].join(', ')}`
    return [errorFinding('network-not-carried', networkLabPath(name, 'carrier'), message, help)]
  })
}

function providedIds(lab: Lab, renderers: readonly Renderer[]): ReadonlySet<string> {
  const groups = renderers.flatMap((renderer) => cachedServiceAvailabilityGroups(lab, renderer))
  return new Set(groups.flatMap(({ members }) => members.flatMap(({ provides }) => provides)))
}

/** The error for a file in services/ that matches no service. */
export function unknownServiceFileError(path: string, service: string, renderers: readonly Renderer[]): Finding {
  if (renderers.some((renderer) => renderer.service === service)) {
    const help = `move its content under "${service}:" in lab.yaml, and remove this file`
    return errorFinding('unknown-service', { file: path, path: [] }, `"${service}" is a key of lab.yaml`, help)
  }
  const known = renderers.flatMap((renderer) => (renderer.isDefinedInLabFile === true ? [] : [renderer.service]))
  const suggestion = closestNameByEditDistance(service, known)
  const help = suggestion === null ? `choose one of ${known.join(', ')}` : `did you mean services/${suggestion}.yaml?`
  return errorFinding('unknown-service', { file: path, path: [] }, `there is no service "${service}"`, help)
}

function enabledRenderers(lab: Lab, renderers: readonly Renderer[]): readonly Renderer[] {
  return renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
}
