/** Collects the problems that the services find in a lab. */
import {
  builtinHostGroups,
  networkAttachmentId,
  listNodes,
  type Finding,
  type Host,
  type Lab,
  type Network,
  type LabPath,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { hasUnknownAddress } from '../../../renderers/shared/network/attachments.ts'
import { filterValues, unique } from '../../../renderers/shared/collections.ts'
import { collectFindings, type Reporter } from '../../../renderers/shared/model/findings.ts'
import { networksFile } from '../../../renderers/shared/model/lab.ts'
import { findExposedServices } from './exposure/exposed-services.ts'
import type { LabDraft, UnresolvedItems } from './resolve/draft.ts'
import { cachedServiceGroups, enabledRenderers } from './service-settings.ts'
import { findServicesOnOtherGuests } from './services-on-other-guests.ts'

/**
 * Runs the checks of the lab's services. Drops errors that merely follow from an error in `general`. For example, a
 * service would report an item that failed to resolve as unknown, and the item's contents as missing.
 */
export function findServiceProblems(
  draft: LabDraft,
  renderers: readonly Renderer[],
  general: readonly Finding[],
  valueAt: (location: LabPath) => unknown,
): readonly Finding[] {
  const { lab, unresolved } = draft
  const enabled = enabledRenderers(lab, renderers)
  const absent = renderers.filter((each) => !enabled.includes(each) && !unresolved.services.has(each.service))
  const reported = [
    ...addUnknownAddressErrors(lab, (checked) => enabled.flatMap((renderer) => renderer.problems(checked))),
    ...absent.flatMap(({ missed }) => missed?.(lab) ?? []),
  ]
  const certain = reported.filter(
    (finding) => isFullyResolved(unresolved) || isCertain(finding, unresolved, valueAt(finding.at)),
  )
  return certain.filter(({ at }) => !general.some((other) => isWithin(at, other.at)))
}

/**
 * Finds the services that need the address of a guest which gets it by DHCP, without a reservation. Every service
 * reports a host that has no address in its network. So the checks run once more, as if such guests were not attached
 * there, and their errors about these guests get the advice that fits.
 */
function addUnknownAddressErrors(lab: Lab, check: (lab: Lab) => readonly Finding[]): readonly Finding[] {
  const findings = check(lab)
  const guests = Object.values(lab.hosts).filter(({ addresses }) => Object.values(addresses).some(hasUnknownAddress))
  if (guests.length === 0) return findings
  const hosts = { ...lab.hosts }
  for (const guest of guests)
    hosts[guest.name] = { ...guest, addresses: filterValues(guest.addresses, (each) => !hasUnknownAddress(each)) }
  const errors = check({ ...lab, hosts }).flatMap((finding) => {
    const { host, network = '' } = finding.missingAddress ?? guessMissingAddress(finding, guests) ?? {}
    const guest = guests.find(({ name }) => name === host)
    const attachment = guest?.addresses[network]
    if (guest === undefined || attachment === undefined || !hasUnknownAddress(attachment)) return []
    const help = `${guest.name} uses DHCP, so reserve an address for it and write  ${network}: { dhcp: true, address: ADDRESS }  in guests/${guest.name}.yaml`
    return [{ ...finding, help }]
  })
  const isReplaced = ({ at }: Finding) => errors.some((error) => JSON.stringify(error.at) === JSON.stringify(at))
  return [...findings.filter((finding) => !isReplaced(finding)), ...errors]
}

/** For a lab's own renderers, which may not set `missingAddress`. Goes by the rule, and by the names in the message. */
function guessMissingAddress({ severity, rule, message }: Finding, guests: readonly Host[]): Finding['missingAddress'] {
  if (severity !== 'error' || !/(?:without|no|missing)-address$/.test(rule)) return undefined

  const names = message.split(/[^\w-]+/)
  const guest = guests.find(({ name }) => names.includes(name))
  const unknown = Object.values(guest?.addresses ?? {}).filter(hasUnknownAddress)
  const network = unknown.find((attachment) => names.includes(attachment.network))?.network
  return guest === undefined || network === undefined ? undefined : { host: guest.name, network }
}

function isFullyResolved({ hosts, networks, services, files }: UnresolvedItems): boolean {
  return networks !== null && hosts.size + networks.size + services.size + files.size === 0
}

function isCertain({ severity, at, message }: Finding, unresolved: UnresolvedItems, value: unknown): boolean {
  if (severity === 'warning' || unresolved.networks === null || unresolved.files.has(at.file)) return false
  const groups = unresolved.hosts.size > 0 ? builtinHostGroups : []
  const names = [...unresolved.hosts, ...unresolved.tags, ...groups, ...unresolved.networks, ...unresolved.services]
  const words = message.split(/[^\p{L}\p{N}_-]+/u)
  return !names.some((name) => at.path.includes(name) || value === name || words.includes(name))
}

/** Whether `location` equals `other` or is nested in it. */
function isWithin({ file, path }: LabPath, other: LabPath): boolean {
  return file === other.file && other.path.every((step, index) => String(step) === String(path[index]))
}

/** The checks that need a lab without errors, and with its flows. */
export function findLateServiceProblems(lab: Lab, renderers: readonly Renderer[]): readonly Finding[] {
  return collectFindings({ file: networksFile, path: [] }, (report) => {
    checkCarriers(report, lab, enabledRenderers(lab, renderers))
    for (const renderer of renderers) report.add(renderer.flowProblems?.(lab) ?? [])
    report.add(findServicesOnOtherGuests(lab, renderers))
    report.add(findExposedServices(lab, enabledRenderers(lab, renderers)))
  })
}

/** A network can name a service, such as a VPN, as its carrier. That service must provide it to every attached node. */
function checkCarriers(report: Reporter, lab: Lab, renderers: readonly Renderer[]): void {
  const networks = Object.values(lab.networks).filter(({ carrier }) => carrier !== 'physical')
  const nodesWithout = (ids: ReadonlySet<string>, network: string) =>
    listNodes(lab, network).filter((node) => !ids.has(networkAttachmentId(network, node.name)))
  // Computing the groups of all services is slow. So the services that networks name as their carriers are checked
  // first, which is nearly always enough.
  const named = renderers.filter(({ service }) => networks.some(({ carrier }) => carrier === service))
  const providedByNamed = providedIds(lab, named)
  if (networks.every(({ name }) => nodesWithout(providedByNamed, name).length === 0)) return
  const provided = providedIds(lab, renderers)
  const isProvided = ({ name }: Network) =>
    listNodes(lab).some((node) => provided.has(networkAttachmentId(name, node.name)))
  const carriers = unique(['physical', ...networks.filter(isProvided).map(({ carrier }) => carrier)])
  for (const { name, carrier } of networks) {
    const missing = nodesWithout(provided, name).map((node) => node.name)
    if (missing.length === 0) continue
    const message = `${carrier} does not provide the network "${name}" on ${missing.join(', ')}`
    const help = carriers.includes(carrier)
      ? `add "${name}" to services/${carrier}.yaml, or choose another carrier`
      : `choose another carrier: ${carriers.join(', ')}`
    report.at(name, 'carrier').error('network-not-carried', message, help)
  }
}

function providedIds(lab: Lab, renderers: readonly Renderer[]): ReadonlySet<string> {
  const groups = renderers.flatMap((renderer) => cachedServiceGroups(lab, renderer))
  return new Set(groups.flatMap(({ members }) => members.flatMap(({ provides }) => provides)))
}
