/** Checks that a network exists and has the properties that a requirement specifies. */
import {
  builtinHostGroups,
  selectHosts,
  unknownHostNames,
  type Lab,
  type Network,
  type RequirementVerdict,
} from '../../../renderers/renderer.ts'
import { formatDidYouMeanHelp } from '../../../renderers/shared/did-you-mean.ts'
import { isPrivateAddress } from '../../../renderers/shared/network/subnet.ts'
import { formatNamesWithHasOrHave } from '../../../renderers/shared/words.ts'
import { matchesGroupIdOrServiceName, type LabRequirementCheckContext } from './requirement-context.ts'

/** The argument of the `network` check, as described in base.schema.json. */
export interface RequiredNetworkProperties {
  readonly name: string
  readonly sharedBy?: readonly string[]
  readonly isolated?: true
  readonly onlyFor?: string
}

export function checkRequiredNetworkProperties(
  requirement: RequiredNetworkProperties,
  context: LabRequirementCheckContext,
): RequirementVerdict {
  const { lab } = context
  const network = Object.hasOwn(lab.networks, requirement.name) ? lab.networks[requirement.name] : undefined
  if (network === undefined) {
    const help = formatDidYouMeanHelp(requirement.name, Object.keys(lab.networks), 'network in networks.yaml')
    return { holds: false, found: `there is no network "${requirement.name}"`, help }
  }
  const violation = [
    requirement.sharedBy === undefined ? null : checkSharedBy(lab, network, requirement.sharedBy),
    requirement.isolated === undefined ? null : checkIsolated(lab, network),
    requirement.onlyFor === undefined ? null : checkOnlyFor(context, network, requirement.onlyFor),
  ].find((verdict) => verdict !== null)
  return violation ?? { holds: true, found: `the lab has the network "${network.name}"`, help: '' }
}

/**
 * A failing verdict for the first name that matches no host or group; null if all match. Built-in groups are valid even
 * if empty, as in a lab without guests.
 */
export function failRequirementOnUnknownHost(lab: Lab, names: readonly string[]): RequirementVerdict | null {
  const [unknown] = unknownHostNames(lab, names).filter((name) => !builtinHostGroups.some((group) => group === name))
  if (unknown === undefined) return null
  const help = formatDidYouMeanHelp(unknown, [...Object.keys(lab.hosts), ...builtinHostGroups], 'host')
  return { holds: false, found: `there is no host or group "${unknown}"`, help }
}

function checkSharedBy(lab: Lab, { name }: Network, hostNames: readonly string[]): RequirementVerdict | null {
  const unattached = selectHosts(lab, hostNames).filter(({ addresses }) => !Object.hasOwn(addresses, name))
  if (unattached.length === 0) return failRequirementOnUnknownHost(lab, hostNames)
  const names = unattached.map((host) => host.name)
  return {
    holds: false,
    found: `${formatNamesWithHasOrHave(names)} no address in "${name}"`,
    help: `give ${names.join(', ')} an address in "${name}"`,
  }
}

/**
 * A VPN is always isolated, because joining it takes a key. A physical network is isolated if it has no gateway and no
 * public address.
 */
function checkIsolated(lab: Lab, { name, carrier, gateway }: Network): RequirementVerdict | null {
  if (carrier !== 'physical') return null
  const exposed = Object.values(lab.hosts).filter(({ addresses }) => {
    const attachment = addresses[name]
    return (
      attachment !== undefined &&
      (gateway !== undefined ||
        attachment.gateways.length > 0 ||
        attachment.addresses.some(({ ip }) => !isPrivateAddress(ip)))
    )
  })
  if (exposed.length === 0) return null
  const found = `"${name}" is a physical network in which ${formatNamesWithHasOrHave(exposed.map((host) => host.name))} a gateway or a public address`
  return {
    holds: false,
    found,
    help: 'run it over a VPN (carrier: in networks.yaml), or use private addresses without a gateway',
  }
}

function checkOnlyFor(
  { groups }: LabRequirementCheckContext,
  { name }: Network,
  service: string,
): RequirementVerdict | null {
  const uses = [...groups.values()].flatMap(({ id, members }) =>
    members.flatMap(({ needs }) =>
      needs
        .flat()
        .flatMap((need) => (need.startsWith('net:') ? [{ id, network: need.slice(4, need.indexOf('@')) }] : [])),
    ),
  )
  const serviceUses = uses.filter(({ id }) => matchesGroupIdOrServiceName(id, service))
  if (serviceUses.length === 0) {
    return {
      holds: false,
      found: `no service "${service}" uses a network of this lab`,
      help: 'name a service that the lab runs',
    }
  }
  const otherNetworkUse = serviceUses.find(({ network }) => network !== name)
  if (otherNetworkUse !== undefined) {
    const help = `configure ${service} to use only "${name}"`
    return { holds: false, found: `${otherNetworkUse.id} uses the network "${otherNetworkUse.network}"`, help }
  }
  const otherServiceUse = uses.find(({ id, network }) => network === name && !matchesGroupIdOrServiceName(id, service))
  if (otherServiceUse === undefined) return null
  return {
    holds: false,
    found: `${otherServiceUse.id} also uses "${name}"`,
    help: `move ${otherServiceUse.id} to another network`,
  }
}
