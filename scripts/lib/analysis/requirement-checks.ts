/** The built-in checks that a lab's requirements can use, as described in base.schema.json. */
import {
  selectHosts,
  listNodes,
  builtinHostGroups,
  unknownHostNames,
  type Group,
  type Id,
  type Lab,
  type Renderer,
  type RequirementVerdict,
  type Network,
} from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { collectAvailabilityGroups } from '../rollout/groups.ts'
import { isPrivateAddress } from '../../../renderers/shared/network/subnet.ts'
import { formatNamesWithHasOrHave, pluralize } from '../../../renderers/shared/words.ts'
import { formatDidYouMean } from '../../../renderers/shared/did-you-mean.ts'
import { analyzeFailureScenarios, type FailureImpact } from './analyze-failures.ts'
import { listNeededNetworks } from './failure-scenario.ts'

export interface RequirementContext {
  readonly lab: Lab
  readonly groups: ReadonlyMap<Id, Group>
  /** The impact of each single host failure. Computed on first use. */
  readonly hostFailures: () => readonly FailureImpact[]
}

export function createRequirementContext(
  lab: Lab,
  rendering: LabRendering,
  renderers: readonly Renderer[],
): RequirementContext {
  let cached: readonly FailureImpact[] | undefined
  // Storage servers and pools without failover do not count here, because a lab that met its requirements in an earlier
  // release must still deploy.
  const withoutServers = { ...rendering, guestOrder: [] }
  const hostFailures = () =>
    (cached ??= analyzeFailureScenarios(lab, withoutServers, renderers, ['node', 'guest'], { assumesFailover: true }))
  return { lab, groups: collectAvailabilityGroups(rendering), hostFailures }
}

export const builtinRequirementChecks = {
  nodes: checkNodeCount,
  hosted: checkHosted,
  network: checkNetwork,
  quorum: checkQuorum,
  survives: checkSurvivesNodeFailure,
  replicated: checkReplicated,
  tagged: checkTagged,
  manual: ({ by, on }: { by: string; on: string }, _context: RequirementContext) => met(`checked by ${by} on ${on}`),
}

function met(found: string): RequirementVerdict {
  return { holds: true, found, help: '' }
}

function unmet(found: string, help: string): RequirementVerdict {
  return { holds: false, found, help }
}

function checkNodeCount(argument: number | { atLeast: number }, { lab }: RequirementContext): RequirementVerdict {
  const count = listNodes(lab).length
  const holds = typeof argument === 'number' ? count === argument : count >= argument.atLeast
  const wanted = typeof argument === 'number' ? argument : `${argument.atLeast} or more`
  const found = `the lab has ${pluralize(count, 'node')}`
  return { holds, found, help: `add or remove nodes so that the lab has ${wanted}, or change the requirement` }
}

function checkHosted(_: 'external', { lab }: RequirementContext): RequirementVerdict {
  const { network } = lab.management
  const help = 'give the node a public address, or use a manual check (manual:)'
  for (const { name, addresses } of listNodes(lab)) {
    for (const { ip } of addresses[network]?.addresses ?? [])
      if (isPrivateAddress(ip)) return unmet(`${name} has the private address ${ip} in "${network}"`, help)
  }
  return met(`the nodes have only public addresses in "${network}"`)
}

function checkQuorum(hosts: readonly string[], { lab, groups }: RequirementContext): RequirementVerdict {
  const unknown = checkHostsExist(lab, hosts)
  if (unknown !== null) return unknown
  const wanted = selectHosts(lab, hosts).map(({ name }) => name)
  const quorums = [...groups.values()].filter(({ kind }) => kind === 'quorum')
  const candidates = quorums.map(({ id, members }) => {
    const voters = new Set(members.filter(({ votes }) => votes > 0).map(({ host }) => host))
    return { id, without: wanted.filter((name) => !voters.has(name)) }
  })
  const best = candidates.toSorted((a, b) => a.without.length - b.without.length)[0]
  if (best === undefined) return unmet('no service in this lab has a quorum', 'add one, such as services/corosync.yaml')
  const { id, without } = best
  if (without.length === 0) return met(`${wanted.join(', ')} vote in ${id}`)
  return unmet(`${formatNamesWithHasOrHave(without)} no vote in ${id}`, `add ${without.join(', ')} to ${id}`)
}

function checkHostsExist(lab: Lab, names: readonly string[]): RequirementVerdict | null {
  const [unknown] = unknownHostNames(lab, names)
  if (unknown === undefined) return null
  const help = formatDidYouMean(unknown, [...Object.keys(lab.hosts), ...builtinHostGroups], 'host')
  return unmet(`there is no host or group "${unknown}"`, help)
}

function checkSurvivesNodeFailure(_: 'any-one-node', context: RequirementContext): RequirementVerdict {
  const { lab, hostFailures } = context
  const count = listNodes(lab).length
  if (count < 2) return unmet('the lab has no second node', 'add a file for another node in nodes/')
  const outage = hostFailures().find(({ kind, outcome }) => kind === 'node' && outcome === 'outage')
  if (outage?.fixes[0] === undefined)
    return met(`the lab survives the failure of any one of its ${count} nodes${describeMissingFailover(context)}`)
  const fix = outage.restarts.find(({ runs }) => runs === 'no')?.fix ?? outage.fixes[0]
  const failed = outage.groups.filter(({ margin }) => margin < 0).map(({ group }) => group)
  const found = `a failure of ${outage.hosts.join(', ')} would stop ${failed.join(', ')}, because ${fix.message}`
  return unmet(found, `${fix.help} (${fix.at.file}); run "quorate failures" for details`)
}

function checkReplicated(service: string, context: RequirementContext): RequirementVerdict {
  const { hostFailures } = context
  if (!hostFailures().some(({ groups }) => groups.some(({ group }) => isGroupOf(group, service))))
    return unmet(`the lab does not run a service "${service}"`, 'name a service that the lab runs')
  const help = 'run the service on another node as well; run "quorate failures" for details'
  for (const { hosts, groups } of hostFailures()) {
    const failed = groups.find(({ group, margin }) => isGroupOf(group, service) && margin < 0)
    if (failed !== undefined) return unmet(`a failure of ${hosts.join(', ')} would stop ${failed.group}`, help)
  }
  return met(`${service} keeps running if any one host fails${describeMissingFailover(context, service)}`)
}

function describeMissingFailover({ groups }: RequirementContext, service?: string): string {
  const ids = [...groups.values()]
    .filter(({ id, noFailover }) => noFailover !== undefined && (service === undefined || isGroupOf(id, service)))
    .map(({ id }) => id)
  return ids.length === 0 ? '' : `, but ${formatNamesWithHasOrHave(ids)} no failover`
}

function checkTagged(tag: string, { lab }: RequirementContext): RequirementVerdict {
  const names = Object.values(lab.hosts).flatMap(({ name, tags }) => (tags.includes(tag) ? [name] : []))
  const found = names.length === 0 ? `no host has the tag "${tag}"` : `the tag "${tag}" is on ${names.join(', ')}`

  const allTags = Object.values(lab.hosts).flatMap(({ tags }) => tags)
  const similar = allTags.find((each) => each !== tag && each.toLowerCase() === tag.toLowerCase())
  const help = similar === undefined ? `give a host the tag "${tag}"` : `did you mean "${similar}"?`
  return { holds: names.length > 0, found, help }
}

/** The argument of the `network` check, as described in base.schema.json. */
export interface RequiredNetwork {
  readonly name: string
  readonly sharedBy?: readonly string[]
  readonly isolated?: true
  readonly onlyFor?: string
}

function checkNetwork(required: RequiredNetwork, context: RequirementContext): RequirementVerdict {
  const { name, sharedBy, isolated, onlyFor } = required
  const { lab } = context
  if (!Object.hasOwn(lab.networks, name)) {
    const help = formatDidYouMean(name, Object.keys(lab.networks), 'network in networks.yaml')
    return unmet(`there is no network "${name}"`, help)
  }
  let violation = sharedBy === undefined ? null : checkSharedBy(lab, name, sharedBy)
  if (isolated !== undefined) violation ??= checkIsolated(lab, lab.networks[name]!)
  if (onlyFor !== undefined) violation ??= checkOnlyFor(context, name, onlyFor)
  return violation ?? met(`the lab has the network "${name}"`)
}

function checkSharedBy(lab: Lab, network: string, hosts: readonly string[]): RequirementVerdict | null {
  const unattached = selectHosts(lab, hosts).filter(({ addresses }) => !Object.hasOwn(addresses, network))
  if (unattached.length === 0) return checkHostsExist(lab, hosts)
  const names = unattached.map(({ name }) => name)
  const help = `give ${names.join(', ')} an address in "${network}"`
  return unmet(`${formatNamesWithHasOrHave(names)} no address in "${network}"`, help)
}

/**
 * A VPN is always isolated, because joining it takes a key. A physical network is isolated if it has no gateway and no
 * public address.
 */
function checkIsolated(lab: Lab, { name, carrier, gateway }: Network): RequirementVerdict | null {
  if (carrier !== 'physical') return null
  const exposed: string[] = []
  for (const host of Object.values(lab.hosts)) {
    const attachment = host.addresses[name]
    if (attachment === undefined) continue
    const hasGateway = gateway !== undefined || attachment.gateways.length > 0
    if (hasGateway || attachment.addresses.some(({ ip }) => !isPrivateAddress(ip))) exposed.push(host.name)
  }
  if (exposed.length === 0) return null
  const found = `"${name}" is a physical network in which ${formatNamesWithHasOrHave(exposed)} a gateway or a public address`
  return unmet(found, 'run it over a VPN (carrier: in networks.yaml), or use private addresses without a gateway')
}

function checkOnlyFor({ groups }: RequirementContext, name: string, service: string): RequirementVerdict | null {
  const uses = [...groups.values()].flatMap(({ id, members }) =>
    members.flatMap(listNeededNetworks).map((network) => ({ id, network })),
  )
  if (!uses.some(({ id }) => isGroupOf(id, service)))
    return unmet(`no service "${service}" uses a network of this lab`, 'name a service that the lab runs')
  const stray = uses.find(({ id, network }) => network !== name && isGroupOf(id, service))
  if (stray !== undefined)
    return unmet(`${stray.id} uses the network "${stray.network}"`, `configure ${service} to use only "${name}"`)
  const other = uses.find(({ id, network }) => network === name && !isGroupOf(id, service))
  return other === undefined ? null : unmet(`${other.id} also uses "${name}"`, `move ${other.id} to another network`)
}

/** Whether `name` is the group's id or its service. For example, "keepalived" also matches "keepalived.services". */
function isGroupOf(group: Id, name: string): boolean {
  return group === name || group.startsWith(`${name}.`)
}
