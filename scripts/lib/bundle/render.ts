/** Lab → rendering: what every host should hold. Pure; equal labs give the same bytes. */
import {
  hostPlace,
  servicePlace,
  type Finding,
  type Group,
  type Host,
  type Json,
  type Lab,
  type NewGuest,
  type PerHost,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { TemplateError } from '../../../renderers/shared/templates/template.ts'
import { groupsIn, settingsIn } from '../definition/service-settings.ts'
import { foundIn } from './as-found.ts'
import { byCodeUnits, sortedKeys } from './canonical.ts'
import { clashes, fileFindings } from './file-rules.ts'
import { guestGroups } from './guest-groups.ts'
import { holdings } from './holdings.ts'
import { labTraffic } from './lab-traffic.ts'
import type { Bundle, PartManifest, Rendering } from './rendering.ts'
import type { ServicePart } from './service-part.ts'
import { takenOver, type HostService, type RenderedLab } from './taken-over.ts'
import { wayTo } from './way.ts'

interface Rendered {
  readonly renderer: Renderer
  readonly settings: PerHost<Json>
}

/**
 * What every host of the lab should hold, and what is wrong with it. With an error among the findings the rendering may be incomplete.
 * `renderers`: the registry; those whose service the lab does not run are not asked.
 * `fingerprints`: by secret, of its ciphertext. `before`: a lab that may have much in common with this one.
 */
export function renderLab(
  lab: Lab,
  renderers: readonly Renderer[],
  fingerprints: Readonly<Record<string, string>>,
  before?: RenderedLab,
): { readonly rendering: Rendering; readonly findings: readonly Finding[] } {
  const sorted = sortedKeys(lab)
  const findings: Finding[] = []
  const rendered = renderers
    .filter(({ service }) => Object.hasOwn(sorted.services, service))
    .toSorted((a, b) => byCodeUnits(a.service, b.service))
    .map((renderer) => ({ renderer, settings: settingsOf(renderer, sorted) }))
  const groups = concerned(sorted, groupsOf(sorted, rendered))
  const guests = Object.assign({}, ...renderers.map(({ making }) => making?.(sorted) ?? {})) as PerHost<NewGuest>
  const held = holdings(fingerprints)
  const found = foundIn(lab)
  const asBefore = takenOver(before, lab, fingerprints)
  // Host by host, so that of each text no more than its content is kept.
  const bundles = Object.values(sorted.hosts).map((host) => {
    const services = servicesOf(host.name, rendered).map((service) => asBefore(host.name, service))
    const known = services.flatMap((service) => service.known ?? [])
    const parts = found.partsOf(host.name, partsOf(host.name, services, findings))
    findings.push(...findingsOf(sorted, host, parts, known))
    for (const part of known) held.takeOver(part, before!.rendering)
    const all = [...known, ...parts.map(held.hold)].toSorted((a, b) => byCodeUnits(a.id, b.id))
    return bundleOf(sorted, host, services, all, groups.get(host.name) ?? [], guests[host.name])
  })
  const { contents, secrets, findings: clashing } = held.all()
  findings.push(...clashing, ...found.findings())
  const repositories = rendered.flatMap(({ renderer }) => Object.entries(renderer.repositories?.(sorted) ?? {}))
  const traffic = labTraffic(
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
      ...(traffic === null ? {} : { traffic }),
    },
    findings: findings.toSorted((a, b) => byCodeUnits(sortKey(a), sortKey(b))),
  }
}

/** What hosts hold that nothing was ever rendered for. */
export function emptyRendering(lab: string): Rendering {
  return { format: 1, lab, hosts: {}, contents: {}, secrets: {} }
}

function settingsOf(renderer: Renderer, lab: Lab): PerHost<Json> {
  const settings = settingsIn(lab, renderer)
  const stranger = Object.keys(settings).find((host) => !Object.hasOwn(lab.hosts, host))
  if (stranger === undefined) return settings
  throw new Error(`the renderer "${renderer.service}" has settings for "${stranger}", which is no host of the lab`)
}

function partsOf(host: string, services: readonly HostService[], findings: Finding[]): readonly ServicePart[] {
  return services
    .filter(({ known }) => known === null)
    .flatMap(({ renderer, settings }) => partsOfService(host, renderer, settings, findings))
    .toSorted((a, b) => byCodeUnits(a.id, b.id))
}

function servicesOf(host: string, rendered: readonly Rendered[]): readonly HostService[] {
  return rendered.flatMap(({ renderer, settings }) => {
    const its = Object.hasOwn(settings, host) ? settings[host] : undefined
    return its === undefined ? [] : [{ renderer, settings: its, known: null }]
  })
}

function partsOfService(host: string, renderer: Renderer, settings: Json, findings: Finding[]): readonly ServicePart[] {
  const { service } = renderer
  try {
    const parts = renderer.parts(host, settings)
    const ids = parts.map(({ id }) => id)
    const wrong = ids.find(
      (id, index) => ids.indexOf(id) !== index || (id !== service && !id.startsWith(`${service}.`)),
    )
    if (wrong === undefined) return parts.map((part) => ({ ...part, service }))
    throw new Error(`the renderer "${service}" gives the part id "${wrong}": ids are unique and start with its name`)
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error
    const help = `see what ${error.template} prints there, and the value in the lab that it comes from`
    const message = `${service} cannot be rendered for ${host}: ${error.message}`
    findings.push({ rule: 'not-renderable', severity: 'error', at: servicePlace(service), message, help })
    return []
  }
}

function groupsOf(lab: Lab, rendered: readonly Rendered[]): readonly Group[] {
  const groups = rendered.flatMap(({ renderer }) => groupsIn(lab, renderer))
  return [...groups, ...guestGroups(lab)].toSorted((a, b) => byCodeUnits(a.id, b.id))
}

function bundleOf(
  lab: Lab,
  host: Host,
  running: readonly HostService[],
  parts: readonly PartManifest[],
  groups: readonly Group[],
  made: NewGuest | undefined,
): Bundle {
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
    way: { ...wayTo(lab, host), ...(made === undefined ? {} : { guest: { tool: made.tool, vmid: made.vmid } }) },
    services: Object.fromEntries(services),
    parts,
    groups,
  }
}

/** The groups by host, in their order: a group is known on every host with a member, and on the nodes that carry a guest of it. */
function concerned(lab: Lab, groups: readonly Group[]): ReadonlyMap<string, readonly Group[]> {
  const known = new Map<string, Group[]>()
  for (const group of groups) {
    const hosts = group.members.flatMap(({ host }) => [host, lab.hosts[host]?.guest?.node ?? host])
    for (const host of new Set(hosts)) {
      const there = known.get(host)
      if (there === undefined) known.set(host, [group])
      else there.push(group)
    }
  }
  return known
}

/** `known`: parts that were found to be sound before, by themselves. */
function findingsOf(
  lab: Lab,
  host: Host,
  parts: readonly ServicePart[],
  known: readonly PartManifest[],
): readonly Finding[] {
  const single = parts.flatMap((part) => part.files.flatMap((file) => fileFindings(host.name, part.service, file)))
  const all = [...known, ...parts]
  return [...single, ...clashes(host.name, all), ...(all.length === 0 ? [] : unreachable(lab, host))]
}

/** A host that gets files has to have an address for them. */
function unreachable(lab: Lab, host: Host): readonly Finding[] {
  if (wayTo(lab, host).addresses.length > 0) return []
  const wanted =
    host.guest === null ? `in the network "${lab.management.network}"` : `in a network of ${host.guest.node}`
  const message = `quorate cannot reach ${host.name}: it has no address ${wanted}`
  const help = `give it an address ${wanted}`
  return [{ rule: 'no-way-to-host', severity: 'error', at: hostPlace(host, 'addresses'), message, help, onKey: true }]
}

function sortKey(finding: Finding): string {
  return [finding.at.file, JSON.stringify(finding.at.path), finding.rule, finding.message].join('\n')
}
