/** Renders a lab into the desired state of every host. Pure: the same lab always gives the same bytes. */
import {
  hostLabPath,
  isManagedHost,
  runsProxmox,
  serviceLabPath,
  networkAttachmentId,
  type Finding,
  type Group,
  type Host,
  type Json,
  type Lab,
  type GuestCreationPlan,
  type PerHost,
  type Renderer,
  type GroupMember,
} from '../../../renderers/renderer.ts'
import { TemplateError } from '../../../renderers/shared/templates/template.ts'
import { cachedServiceGroups, cachedServiceSettings, enabledRenderers } from '../definition/service-settings.ts'
import { compareStrings, omitUndefined, unlessEmpty, isRecord, getOwn } from '../../../renderers/shared/collections.ts'
import { findUplinkNetwork } from '../../../renderers/shared/network/attachments.ts'
import { collectFindings, type Reporter } from '../../../renderers/shared/model/findings.ts'
import { labFile } from '../../../renderers/shared/model/lab.ts'
import { createAsFoundOverlay, type AsFoundOverlay } from './as-found.ts'
import { sortKeysDeep } from './canonical.ts'
import { createContentStore, type ContentStore, type SecretFingerprints } from './content-store.ts'
import { collectLabTraffic } from './lab-traffic.ts'
import type { HostConfigBundle, PartManifest, LabRendering, ServicePart, SshRoute } from './rendering.ts'
import { buildSshRoute } from './ssh-route.ts'
import { listGuestBridges } from './guests/guest-bridges.ts'
import { collectTimeoutFactors } from './timeout-factors.ts'
import { checkRenderedFile, checkPathConflicts } from './file-rules.ts'
import { checkFolders } from './folder-rules.ts'
import { planDestructions } from './guests/destruction-plans.ts'

/** A lab and its rendering, which must have been produced by the same renderers and without errors. */
export interface LabWithRendering {
  readonly lab: Lab
  readonly rendering: LabRendering
}

interface RenderContext {
  readonly lab: Lab
  readonly services: readonly { readonly renderer: Renderer; readonly byHost: PerHost<Json> }[]
  readonly groups: ReadonlyMap<string, readonly Group[]>
  readonly guests: PerHost<GuestCreationPlan>
  readonly store: ContentStore
  readonly overlay: AsFoundOverlay
  /** Its parts are reused for equal settings, because two labs that are compared have most settings in common. */
  readonly reusable: LabRendering
}

/**
 * Renders the bundles of all hosts and reports the problems found. If a finding is an error, the rendering may be
 * incomplete.
 * `renderers` is the registry; renderers of services that the lab does not run are skipped. `fingerprints` has the
 * fingerprint of each secret's ciphertext. `before` is a similar lab whose rendered parts may be reused.
 */
export function renderLab(
  unsorted: Lab,
  renderers: readonly Renderer[],
  fingerprints: SecretFingerprints,
  before?: LabWithRendering,
): { readonly rendering: LabRendering; readonly findings: readonly Finding[] } {
  const lab = sortKeysDeep(unsorted)
  const running = enabledRenderers(lab, renderers).toSorted((a, b) => compareStrings(a.service, b.service))
  const services = running.map((renderer) => ({ renderer, byHost: settingsByHost(renderer, lab) }))
  const groups = groupsByHost(lab, running)
  const guests = mergeHookResults(renderers, ({ making }) => making?.(lab))
  const guestOrder = running.find((renderer) => renderer.guestOrder !== undefined)?.guestOrder?.(lab)
  for (const { name, after } of guestOrder ?? [])
    if (after !== undefined && guests && Object.hasOwn(guests, name)) guests[name] = { ...guests[name]!, after }
  const store = createContentStore(fingerprints)
  const overlay = createAsFoundOverlay(unsorted)
  const reusable = before && canReuseParts(before, lab, fingerprints) ? before.rendering : emptyLabDesiredState('')
  const context = { lab, services, groups, guests: guests ?? {}, store, overlay, reusable }
  const hosts: Record<string, HostConfigBundle> = {}
  const hostFindings = collectFindings({ file: labFile, path: [] }, (report) => {
    // Renders one host at a time, so that only one copy of each text is kept in memory.
    for (const host of Object.values(lab.hosts)) hosts[host.name] = renderHost(report, context, host)
  })
  const { contents, secrets, findings: secretConflicts } = store.all()
  const findings = [...hostFindings, ...secretConflicts, ...overlay.findings()]
  const rendering: LabRendering = omitUndefined({
    format: 1,
    lab: lab.name,
    packages: lab.packages,
    acceptsLastSshKey: lab.acceptsLastSshKey,
    acceptedFaults: lab.acceptedFaults,
    repositories: mergeHookResults(running, (renderer) => renderer.repositories?.(lab)),
    hosts,
    contents,
    secrets,
    guests,
    guestsToDestroy: planDestructions(lab),
    guestOrder,
    guestVmids: guestOrder === undefined ? collectGuestVmids(lab) : undefined,
    storageNodes: mergeHookResults(running, (renderer) => renderer.storageNodes?.(lab)),
    guestBridges: unlessEmpty(listGuestBridges(lab, running)),
    quorumDevice: running.flatMap((renderer) => renderer.quorumDevice?.(lab) ?? [])[0],
    antiAffinity: mergeHookResults(running, (renderer) => renderer.antiAffinity?.(lab)),
    passthrough: mergeHookResults(renderers, (renderer) => renderer.passthrough?.(lab)),
    traffic: collectLabTraffic(lab, running) ?? undefined,
    timeoutFactors: collectTimeoutFactors(lab) ?? undefined,
  })
  return { rendering, findings: findings.toSorted((a, b) => compareStrings(sortKey(a), sortKey(b))) }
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

/** Undefined if no renderer returns an entry. */
function mergeHookResults<T>(
  renderers: readonly Renderer[],
  callHook: (renderer: Renderer) => Readonly<Record<string, T>> | undefined,
): Record<string, T> | undefined {
  const entries = renderers.flatMap((renderer) => Object.entries(callHook(renderer) ?? {}))
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

function collectGuestVmids({ hosts }: Lab): PerHost<number> | undefined {
  const guests = Object.values(hosts).filter(({ guest }) => guest !== null && runsProxmox(hosts[guest.node]))
  return guests.length === 0 ? undefined : Object.fromEntries(guests.map(({ name, guest }) => [name, guest!.vmid]))
}

function renderHost(report: Reporter, context: RenderContext, host: Host): HostConfigBundle {
  const { lab, guests, groups } = context
  const { name, kind, platform, debian, guest } = host
  const { services, parts } = renderServices(report, context, name)
  const route = buildSshRoute(lab, host)
  // A host that receives files needs an address at which quorate can reach it.
  if (parts.length > 0 && route.addresses.length === 0) {
    const wanted = guest === null ? `in the network "${lab.management.network}"` : `in a network of ${guest.node}`
    const message = `quorate cannot reach ${name}, because the host has no address ${wanted}`
    report.about(hostLabPath(host, 'addresses')).keyError('no-way-to-host', message, `give it an address ${wanted}`)
  }
  const created = guests[name]
  const way: SshRoute = {
    ...route,
    ...(!isManagedHost(host) && { addresses: [], noLogin: true }),
    ...(created && { guest: { tool: created.tool, vmid: created.vmid } }),
  }
  const vmid = guest?.os === 'other' ? guest.vmid : undefined
  const system = omitUndefined({ platform, debian, os: guest?.os, vmid })
  return { format: 1, lab: lab.name, host: name, kind, ...system, way, services, parts, groups: groups.get(name) ?? [] }
}

function renderServices(
  report: Reporter,
  context: RenderContext,
  host: string,
): Pick<HostConfigBundle, 'services' | 'parts'> {
  const { store, overlay, reusable } = context
  const earlier = getOwn(reusable.hosts, host)
  const services: Record<string, { version: number; settings: Json }> = {}
  const reused: PartManifest[] = []
  const rendered: ServicePart[] = []
  for (const { renderer, byHost } of context.services) {
    const { service, version } = renderer
    const settings = getOwn(byHost, host)
    if (settings === undefined) continue
    const previous = earlier?.services[service]
    const stored = renderer.storedSettings === undefined ? settings : sortKeysDeep(renderer.storedSettings(settings))
    const isSame = earlier !== undefined && previous !== undefined && isEqual(previous.settings, stored)
    services[service] = { version, settings: isSame ? previous.settings : stored }
    if (isSame) reused.push(...earlier.parts.filter((part) => part.service === service))
    else rendered.push(...renderServiceParts(report, host, renderer, settings))
  }
  const parts = overlay.apply(host, sortById(rendered))
  // Reused parts have been validated before, so they are only checked for path conflicts.
  for (const { service, files } of parts) for (const file of files) checkRenderedFile(report, host, service, file)
  checkPathConflicts(report, host, [...reused, ...parts])
  checkFolders(report, host, [...reused, ...parts])
  for (const part of reused) store.addFromRendering(part, reusable)
  return { services, parts: sortById([...reused, ...parts.map(store.add)]) }
}

function renderServiceParts(report: Reporter, host: string, renderer: Renderer, settings: Json): ServicePart[] {
  const { service } = renderer
  try {
    const parts = renderer.parts(host, settings)
    const ids = parts.map(({ id }) => id)
    const wrong = ids.find((id, index) => ids.indexOf(id) !== index || !`${id}.`.startsWith(`${service}.`))
    if (wrong === undefined) return parts.map((part) => ({ ...part, service }))
    throw new Error(
      `the renderer "${service}" returned the part ID "${wrong}", but IDs must be unique and start with the service's name`,
    )
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error
    const help = `check that place in ${error.template}, and the lab value that it uses`
    const message = `${service} cannot be rendered for ${host}: ${error.message}`
    report.about(serviceLabPath(service)).error('not-renderable', message, help)
    return []
  }
}

/** If either lab has imported files in as-found/, or a secret has changed, equal settings can give different files. */
function canReuseParts(before: LabWithRendering, { asFound }: Lab, fingerprints: SecretFingerprints): boolean {
  if (asFound !== undefined || before.lab.asFound !== undefined) return false
  return Object.entries(before.rendering.secrets).every(
    ([id, { madeOn, fingerprint }]) => madeOn !== undefined || fingerprint === (getOwn(fingerprints, id) ?? 'unset'),
  )
}

/** Deep equality for JSON values whose keys are sorted. */
function isEqual(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (Array.isArray(one) && Array.isArray(other))
    return one.length === other.length && one.every((item, index) => isEqual(item, other[index]))
  if (!isRecord(one) || !isRecord(other)) return false
  const keys = Object.keys(one)
  return isEqual(keys, Object.keys(other)) && keys.every((key) => isEqual(one[key], other[key]))
}

/** A group is listed on every host with a member, and on the nodes that run its member guests. */
function groupsByHost(lab: Lab, running: readonly Renderer[]): ReadonlyMap<string, readonly Group[]> {
  const groups = running.flatMap((renderer) => cachedServiceGroups(lab, renderer))
  for (const host of Object.values(lab.hosts))
    if (host.guest !== null) groups.push(buildGuestGroup(lab, host, lab.hosts[host.guest.node]))
  const byHost = new Map<string, Group[]>()
  for (const group of sortById(groups)) {
    const hosts = group.members.flatMap(({ host }) => [host, lab.hosts[host]?.guest?.node ?? host])
    for (const host of new Set(hosts)) byHost.getOrInsertComputed(host, () => []).push(group)
  }
  return byHost
}

/**
 * Has a member for each of the guest's networks, so that the planner can see which guests lose a network if a node or
 * its VPN goes down. The group never blocks a rollout, because its minimum is 0 and it has no probes.
 */
function buildGuestGroup(lab: Lab, { name, addresses }: Host, node: Host | undefined): Group {
  const members: GroupMember[] = []
  for (const network of Object.keys(addresses)) {
    const uplink = node === undefined ? null : findUplinkNetwork(lab, node, network)
    if (node === undefined || uplink === null) continue
    const needs = [[networkAttachmentId(uplink, node.name)]]
    const provides = [networkAttachmentId(network, name)]
    members.push({ id: `guest.${network}@${name}`, host: name, votes: 1, needs, provides, up: [] })
  }
  return { id: `guest@${name}`, kind: 'pool', minimum: 0, soakSeconds: 0, members, agree: [] }
}

function sortById<T extends { readonly id: string }>(items: readonly T[]): T[] {
  return items.toSorted((a, b) => compareStrings(a.id, b.id))
}

function sortKey(finding: Finding): string {
  return [finding.at.file, JSON.stringify(finding.at.path), finding.rule, finding.message].join('\n')
}
