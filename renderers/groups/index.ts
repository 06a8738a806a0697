/** Declares groups of guests that are probed from their nodes. Renders no files. */
import {
  isManagedHost,
  listNodes,
  runsProxmox,
  selectHosts,
  serviceDefinition,
  serviceLabPath,
  type Group,
  type PerHost,
  type Renderer,
  type Flow,
  type GuestEndpoint,
  type Host,
  type Lab,
  type Finding,
} from '../renderer.ts'
import { findUplinkNetwork } from '../shared/network/attachments.ts'
import { unknownHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import { mapValues, omitUndefined } from '../shared/collections.ts'
import { defineMember } from '../shared/service-members.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { pluralize } from '../shared/words.ts'
import schema from './schema.json' with { type: 'json' }
import type { GroupsService } from './schema.ts'

export const groups: Renderer<GuestGroupSettings> = {
  service: 'groups',
  version: 1,
  schema,
  problems: validateGroupsService,
  flows: guestGroupFlows,
  settings: guestGroupSettingsByNode,
  parts: () => [],
  groups: listGroups,
  transition: () => ({ kind: 'rolling' }),
  rollback: () => ({ state: [], irreversible: [] }),
}

export type GroupDefinition = GroupsService[string]

/** Keyed by group name. */
export type GuestGroupSettings = {
  readonly [name: string]: {
    readonly minimum: number
    readonly members: readonly { readonly guest: string; readonly endpoint: GuestEndpoint }[]
  }
}

/** The settings go to the members' nodes, because the members themselves may have no login. */
function guestGroupSettingsByNode(lab: Lab): PerHost<GuestGroupSettings> {
  const settings = resolveGroups(lab)
  const nodes = Object.values(settings).flatMap(({ members }) => members.map(({ endpoint }) => endpoint.nodes[0]!))
  return Object.fromEntries(nodes.toSorted().map((node) => [node, settings]))
}

function resolveGroups(lab: Lab): GuestGroupSettings {
  return mapValues(serviceDefinition<GroupsService>(lab, 'groups') ?? {}, (definition, name) => {
    const members = selectMembers(lab, name, definition).flatMap((host) => {
      const endpoint = resolveEndpoint(lab, host, definition.probe)
      return endpoint === null ? [] : [{ guest: host.name, endpoint }]
    })
    return { minimum: definition.minimum, members }
  })
}

/** Includes any nodes that `guests` selects, which `check` reports. */
function selectMembers(lab: Lab, name: string, { guests }: GroupDefinition): readonly Host[] {
  return guests === undefined
    ? Object.values(lab.hosts).filter(({ guest }) => guest?.work === name)
    : selectHosts(lab, guests)
}

/** Returns null if the guest has no known address to probe. */
function resolveEndpoint(lab: Lab, { guest, addresses }: Host, probe: GroupDefinition['probe']): GuestEndpoint | null {
  const { port, network, http, https, status } = probe
  if (guest === null) return null
  const home = lab.hosts[guest.node]
  const candidates = Object.values(addresses).filter(
    (each) => each.addresses.length > 0 && each.network === (network ?? each.network),
  )
  const attachment = candidates.find((each) => home?.addresses[each.network] !== undefined) ?? candidates[0]
  if (attachment === undefined) return null
  const families = home?.addresses[attachment.network]?.addresses.map(({ family }) => family) ?? [4]
  const { ip } = attachment.addresses.find(({ family }) => families.includes(family)) ?? attachment.addresses[0]!
  const others = runsProxmox(home) ? listNodes(lab).filter((node) => node !== home && runsProxmox(node)) : []
  const uplink = home === undefined ? null : findUplinkNetwork(lab, home, attachment.network)
  return {
    network: attachment.network,
    ...(uplink === null || uplink === attachment.network ? {} : { uplink }),
    address: ip,
    port,
    ...omitUndefined({ path: https ?? http, tls: https === undefined ? undefined : true, status }),
    nodes: [guest.node, ...others.map(({ name }) => name)],
    ...(runsProxmox(home) ? { vmid: guest.vmid } : {}),
    bootSeconds: guest.type === 'vm' ? 300 : 120,
  }
}

/** A port opens before its daemon has caught up with the other members. */
const soakSeconds = 30

function listGroups(all: PerHost<GuestGroupSettings>): readonly Group[] {
  return Object.entries(Object.values(all)[0] ?? {}).map(([name, { minimum, members }]) => ({
    id: `groups.${name}`,
    kind: 'pool',
    minimum,
    soakSeconds,
    members: members.map(({ guest, endpoint }) => ({
      ...defineMember(`groups.${name}@${guest}`, guest, endpoint.network, []),
      endpoint,
    })),
    agree: [],
    waysOut: [`add a guest to "${name}" in services/groups.yaml, or put its guests on different nodes`],
  }))
}

/** Lets the probes through the firewall of a managed member. */
function guestGroupFlows(lab: Lab): readonly Flow[] {
  const flows: Flow[] = []
  for (const [name, { members }] of Object.entries(resolveGroups(lab)))
    for (const { guest, endpoint } of members) {
      if (!isManagedHost(lab.hosts[guest])) continue
      const { network, port } = endpoint
      const nodes = endpoint.nodes.map((node) => lab.hosts[node]!)
      const attachments = nodes.flatMap(({ addresses }) => addresses[network] ?? Object.values(addresses))
      const from = attachments.flatMap(({ addresses }) => addresses.map(({ ip }) => ip))
      const title = `probe of ${name}`
      flows.push({ title, from, network, to: [guest], traffic: [{ protocol: 'tcp', ports: [port] }] })
    }
  return flows
}

function validateGroupsService(lab: Lab): readonly Finding[] {
  return Object.entries(serviceDefinition<GroupsService>(lab, 'groups') ?? {}).flatMap(([name, definition]) => {
    const at = serviceLabPath('groups', name)
    const errors = collectFindings(at, (report) => {
      report.add(unknownHostErrors(lab, definition.guests ?? [], report.at('guests').location))
      checkProbe(report.at('probe'), lab, definition)
    })
    return errors.length > 0 ? errors : collectFindings(at, (report) => checkMembers(report, lab, name, definition))
  })
}

function checkProbe(report: Reporter, lab: Lab, { probe }: GroupDefinition): void {
  const { network, http, https, status } = probe
  if (network !== undefined && !Object.hasOwn(lab.networks, network))
    return report.add([unknownNetworkError(lab, network, report.at('network').location)])
  if (http !== undefined && https !== undefined)
    return report.at('http').error('probe-http-and-https', 'the probe has both http and https', 'remove one of them')
  if (status === undefined || (http ?? https) !== undefined) return
  const message = `the probe expects the status ${status}, but sends no request`
  report.at('status').error('probe-status-without-path', message, 'add  http: /  or  https: /')
}

function checkMembers(report: Reporter, lab: Lab, name: string, definition: GroupDefinition): void {
  const { probe } = definition
  const members = selectMembers(lab, name, definition)
  const unusable = members.filter((host) => resolveEndpoint(lab, host, probe) === null)
  for (const host of unusable) {
    if (host.guest === null) {
      const message = `${host.name} is a node, but only guests can be in the group "${name}"`
      report.at('guests').error('group-with-node', message, 'list guests, or a tag that only guests have')
    } else {
      const message = `${host.name} has no known address${probe.network === undefined ? '' : ` in "${probe.network}"`} to probe`
      const help = `give it a static or reserved address in guests/${host.name}.yaml`
      report.at('probe').error('probe-without-address', message, help)
    }
  }
  if (unusable.length === 0) checkMinimum(report.at('minimum'), name, definition, members)
}

function checkMinimum(report: Reporter, name: string, definition: GroupDefinition, members: readonly Host[]): void {
  const { guests, minimum } = definition
  if (members.length < minimum) {
    const message = `the group "${name}" has ${pluralize(members.length, 'guest')}, but its minimum is ${minimum}`
    const listHelp = `list the members under "guests", or write  work: ${name}  in their files`
    return report.error(
      'group-too-small',
      message,
      guests === undefined ? listHelp : 'add guests, or lower the minimum',
    )
  }
  const spare = members.length - minimum
  for (const [node, onNode] of Map.groupBy(members, ({ guest }) => guest!.node)) {
    if (onNode.length <= spare) continue
    const names = onNode.map((host) => host.name).join(', ')
    const message = `the group "${name}" falls below its minimum of ${minimum} without ${node}, which runs ${names}`
    const fix = spare === 0 ? 'add a guest on another node, or lower the minimum' : 'spread its guests over more nodes'
    const help = `${fix}. Until then, upkeep updates ${node} only with --accept-outage groups.${name}`
    return report.warning('group-needs-one-node', message, help)
  }
}
