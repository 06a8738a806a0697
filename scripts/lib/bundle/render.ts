/** Renders a lab into the desired state of every host. Pure: the same lab always gives the same bytes. */
import {
  hostLabPath,
  isManagedHost,
  runsProxmox,
  serviceLabPath,
  type Finding,
  type Group,
  type Host,
  type Json,
  type Lab,
  type GuestCreationPlan,
  type PerHost,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { TemplateError } from '../../../renderers/shared/templates/template.ts'
import { cachedServiceGroups, cachedServiceSettings } from '../definition/service-settings.ts'
import { compareStringsByCodeUnit } from '../../../renderers/shared/collections.ts'
import { createImportedFilesOverlay } from './as-found.ts'
import { sortKeysDeep } from './canonical.ts'
import { findConflictingFilePaths, validateRenderedFile } from './file-rules.ts'
import { buildGuestNetworkDependencyGroups } from './guests/guest-groups.ts'
import { createRenderedFileContentStore } from './content-store.ts'
import { collectAddressesAndNetworkFlows } from './lab-traffic.ts'
import type { HostConfigBundle, ServicePartManifest, LabRendering } from './rendering.ts'
import type { ServicePart } from './service-part.ts'
import { createRenderedServicePartCache, type ServiceInstanceOnHost, type LabWithRendering } from './reuse-parts.ts'
import { buildSshRoute } from './ssh-route.ts'
import { listGuestBridges } from './guests/guest-bridges.ts'
import { collectTimeoutFactors } from './timeout-factors.ts'

interface ServiceSettings {
  readonly renderer: Renderer
  readonly settings: PerHost<Json>
}

function collectGuestVmids({ hosts }: Lab): Pick<LabRendering, 'guestVmids'> {
  const vmids = Object.values(hosts).flatMap(({ name, guest }) =>
    guest !== null && runsProxmox(hosts[guest.node]) ? [[name, guest.vmid] as const] : [],
  )
  return vmids.length === 0 ? {} : { guestVmids: Object.fromEntries(vmids) }
}

/**
 * Renders the bundles of all hosts and reports the problems found. If a finding is an error, the rendering may be
 * incomplete.
 * `renderers` is the registry; renderers of services that the lab does not run are skipped. `fingerprints` has the
 * fingerprint of each secret's ciphertext. `before` is a similar lab whose rendered parts may be reused.
 */
export function renderLab(
  lab: Lab,
  renderers: readonly Renderer[],
  fingerprints: Readonly<Record<string, string>>,
  before?: LabWithRendering,
): { readonly rendering: LabRendering; readonly findings: readonly Finding[] } {
  const sorted = sortKeysDeep(lab)
  const findings: Finding[] = []
  const rendered = renderers
    .filter(({ service }) => Object.hasOwn(sorted.services, service))
    .toSorted((a, b) => compareStringsByCodeUnit(a.service, b.service))
    .map((renderer) => ({ renderer, settings: settingsByHost(renderer, sorted) }))
  const groups = groupsByHost(sorted, collectGroups(sorted, rendered))
  const guests = Object.assign({}, ...renderers.map(({ making }) => making?.(sorted) ?? {})) as Record<
    string,
    GuestCreationPlan
  >
  const [guestOrder] = rendered.flatMap(({ renderer }) => (renderer.guestOrder ? [renderer.guestOrder(sorted)] : []))
  for (const { name, after } of guestOrder ?? [])
    if (after !== undefined && Object.hasOwn(guests, name)) guests[name] = { ...guests[name]!, after }
  const store = createRenderedFileContentStore(fingerprints)
  const overlay = createImportedFilesOverlay(lab)
  const reuseParts = createRenderedServicePartCache(before, lab, fingerprints)
  // Renders one host at a time, so that only one copy of each text is kept in memory.
  const bundles = Object.values(sorted.hosts).map((host) => {
    const services = hostServices(host.name, rendered).map((service) => reuseParts(host.name, service))
    const reused = services.flatMap((service) => service.reusedParts ?? [])
    const parts = overlay.apply(host.name, renderHostParts(host.name, services, findings))
    findings.push(...validateHostFiles(sorted, host, parts, reused))
    for (const part of reused) store.addFromRendering(part, before!.rendering)
    const all = [...reused, ...parts.map(store.add)].toSorted((a, b) => compareStringsByCodeUnit(a.id, b.id))
    return buildBundle(sorted, host, services, all, groups.get(host.name) ?? [], guests[host.name])
  })
  const { contents, secrets, findings: secretConflicts } = store.all()
  findings.push(...secretConflicts, ...overlay.findings())
  const repositories = rendered.flatMap(({ renderer }) => Object.entries(renderer.repositories?.(sorted) ?? {}))
  const [quorumDevice] = rendered.flatMap(({ renderer }) => renderer.quorumDevice?.(sorted) ?? [])
  const antiAffinity = rendered.flatMap(({ renderer }) => Object.entries(renderer.antiAffinity?.(sorted) ?? {}))
  const storageNodes = rendered.flatMap(({ renderer }) => Object.entries(renderer.storageNodes?.(sorted) ?? {}))
  const passthrough = renderers.flatMap((renderer) => Object.entries(renderer.passthrough?.(sorted) ?? {}))
  const traffic = collectAddressesAndNetworkFlows(
    sorted,
    rendered.map(({ renderer }) => renderer),
  )
  const timeoutFactors = collectTimeoutFactors(sorted)
  const guestBridges = listGuestBridges(
    sorted,
    rendered.map(({ renderer }) => renderer),
  )
  return {
    rendering: {
      format: 1,
      lab: sorted.name,
      ...(sorted.packages === undefined ? {} : { packages: sorted.packages }),
      ...(repositories.length === 0 ? {} : { repositories: Object.fromEntries(repositories) }),
      hosts: Object.fromEntries(bundles.map((bundle) => [bundle.host, bundle])),
      contents,
      secrets,
      ...(Object.keys(guests).length === 0 ? {} : { guests }),
      ...(guestOrder === undefined ? collectGuestVmids(sorted) : { guestOrder }),
      ...(storageNodes.length === 0 ? {} : { storageNodes: Object.fromEntries(storageNodes) }),
      ...(guestBridges.length === 0 ? {} : { guestBridges }),
      ...(quorumDevice === undefined ? {} : { quorumDevice }),
      ...(antiAffinity.length === 0 ? {} : { antiAffinity: Object.fromEntries(antiAffinity) }),
      ...(passthrough.length === 0 ? {} : { passthrough: Object.fromEntries(passthrough) }),
      ...(traffic === null ? {} : { traffic }),
      ...(timeoutFactors === null ? {} : { timeoutFactors }),
    },
    findings: findings.toSorted((a, b) => compareStringsByCodeUnit(sortKey(a), sortKey(b))),
  }
}

/** Returns the desired state of a lab without any files. It represents hosts to which nothing has been deployed. */
export function emptyLabDesiredState(lab: string): LabRendering {
  return { format: 1, lab, hosts: {}, contents: {}, secrets: {} }
}

function settingsByHost(renderer: Renderer, lab: Lab): PerHost<Json> {
  const settings = cachedServiceSettings(lab, renderer)
  const unknownHost = Object.keys(settings).find((host) => !Object.hasOwn(lab.hosts, host))
  if (unknownHost === undefined) return settings
  throw new Error(
    `the renderer "${renderer.service}" has settings for "${unknownHost}", which is not a host of the lab`,
  )
}

function renderHostParts(
  host: string,
  services: readonly ServiceInstanceOnHost[],
  findings: Finding[],
): readonly ServicePart[] {
  return services
    .filter(({ reusedParts }) => reusedParts === null)
    .flatMap(({ renderer, settings }) => renderServiceParts(host, renderer, settings, findings))
    .toSorted((a, b) => compareStringsByCodeUnit(a.id, b.id))
}

function hostServices(host: string, rendered: readonly ServiceSettings[]): readonly ServiceInstanceOnHost[] {
  return rendered.flatMap(({ renderer, settings }) => {
    const hostSettings = Object.hasOwn(settings, host) ? settings[host] : undefined
    return hostSettings === undefined ? [] : [{ renderer, settings: hostSettings, reusedParts: null }]
  })
}

function renderServiceParts(
  host: string,
  renderer: Renderer,
  settings: Json,
  findings: Finding[],
): readonly ServicePart[] {
  const { service } = renderer
  try {
    const parts = renderer.parts(host, settings)
    const ids = parts.map(({ id }) => id)
    const wrong = ids.find(
      (id, index) => ids.indexOf(id) !== index || (id !== service && !id.startsWith(`${service}.`)),
    )
    if (wrong === undefined) return parts.map((part) => ({ ...part, service }))
    throw new Error(
      `the renderer "${service}" returned the part ID "${wrong}", but IDs must be unique and start with the service's name`,
    )
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error
    const help = `check that place in ${error.template}, and the lab value that it uses`
    const message = `${service} cannot be rendered for ${host}: ${error.message}`
    findings.push({ rule: 'not-renderable', severity: 'error', at: serviceLabPath(service), message, help })
    return []
  }
}

function collectGroups(lab: Lab, rendered: readonly ServiceSettings[]): readonly Group[] {
  const groups = rendered.flatMap(({ renderer }) => cachedServiceGroups(lab, renderer))
  return [...groups, ...buildGuestNetworkDependencyGroups(lab)].toSorted((a, b) => compareStringsByCodeUnit(a.id, b.id))
}

function buildBundle(
  lab: Lab,
  host: Host,
  running: readonly ServiceInstanceOnHost[],
  parts: readonly ServicePartManifest[],
  groups: readonly Group[],
  newGuest: GuestCreationPlan | undefined,
): HostConfigBundle {
  const services = running.map(
    ({ renderer, settings }) => [renderer.service, { version: renderer.version, settings }] as const,
  )
  return {
    format: 1,
    lab: lab.name,
    host: host.name,
    kind: host.kind,
    platform: host.platform,
    ...(host.debian === undefined ? {} : { debian: host.debian }),
    ...(host.guest?.os === undefined ? {} : { os: host.guest.os }),
    ...(host.guest?.os === 'other' ? { vmid: host.guest.vmid } : {}),
    way: {
      ...buildSshRoute(lab, host),
      ...(isManagedHost(host) ? {} : { addresses: [], noLogin: true }),
      ...(newGuest === undefined ? {} : { guest: { tool: newGuest.tool, vmid: newGuest.vmid } }),
    },
    services: Object.fromEntries(services),
    parts,
    groups,
  }
}

/**
 * Maps each host to its groups, in their original order. A group is listed on every host with a member, and on the
 * nodes that run its member guests.
 */
function groupsByHost(lab: Lab, groups: readonly Group[]): ReadonlyMap<string, readonly Group[]> {
  const byHost = new Map<string, Group[]>()
  for (const group of groups) {
    const hosts = group.members.flatMap(({ host }) => [host, lab.hosts[host]?.guest?.node ?? host])
    for (const host of new Set(hosts)) {
      const hostGroups = byHost.get(host)
      if (hostGroups === undefined) byHost.set(host, [group])
      else hostGroups.push(group)
    }
  }
  return byHost
}

/** `reused` parts have been validated before, so they are only checked for path conflicts. */
function validateHostFiles(
  lab: Lab,
  host: Host,
  parts: readonly ServicePart[],
  reused: readonly ServicePartManifest[],
): readonly Finding[] {
  const single = parts.flatMap((part) =>
    part.files.flatMap((file) => validateRenderedFile(host.name, part.service, file)),
  )
  const all = [...reused, ...parts]
  return [
    ...single,
    ...findConflictingFilePaths(host.name, all),
    ...(all.length === 0 ? [] : missingAddressErrors(lab, host)),
  ]
}

/** A host that receives files needs an address at which quorate can reach it. */
function missingAddressErrors(lab: Lab, host: Host): readonly Finding[] {
  if (buildSshRoute(lab, host).addresses.length > 0) return []
  const wanted =
    host.guest === null ? `in the network "${lab.management.network}"` : `in a network of ${host.guest.node}`
  const message = `quorate cannot reach ${host.name}, because the host has no address ${wanted}`
  const help = `give it an address ${wanted}`
  return [{ rule: 'no-way-to-host', severity: 'error', at: hostLabPath(host, 'addresses'), message, help, onKey: true }]
}

function sortKey(finding: Finding): string {
  return [finding.at.file, JSON.stringify(finding.at.path), finding.rule, finding.message].join('\n')
}
