import { errorFinding, serviceLabPath, warningFinding, type Finding, type Host, type Lab } from '../renderer.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import { inflect } from '../shared/words.ts'
import {
  listGuestGroupDefinitions,
  resolveGuestEndpoint,
  selectGuestGroupMembers,
  type GuestGroupDefinition,
} from './settings.ts'

export function validateGroupsService(lab: Lab): readonly Finding[] {
  return listGuestGroupDefinitions(lab).flatMap(([name, definition]) => {
    const errors = [
      ...errorsForUnknownHostsInList(lab, definition.guests ?? [], serviceLabPath('groups', name, 'guests')),
      ...probeErrors(lab, name, definition),
    ]
    if (errors.length > 0) return errors
    const members = selectGuestGroupMembers(lab, name, definition)
    const unusable = members.flatMap((host) => memberErrors(lab, name, definition, host))
    return unusable.length > 0 ? unusable : minimumProblems(name, definition, members)
  })
}

function probeErrors(lab: Lab, name: string, { probe }: GuestGroupDefinition): readonly Finding[] {
  const at = (key: string) => serviceLabPath('groups', name, 'probe', key)
  const { network, http, https, status } = probe
  if (network !== undefined && !Object.hasOwn(lab.networks, network))
    return [unknownNetworkError(lab, network, at('network'))]
  if (http !== undefined && https !== undefined)
    return [errorFinding('probe-http-and-https', at('http'), 'the probe has both http and https', 'remove one of them')]
  if (status === undefined || (http ?? https) !== undefined) return []
  const message = `the probe expects the status ${status}, but sends no request`
  return [errorFinding('probe-status-without-path', at('status'), message, 'add  http: /  or  https: /')]
}

function memberErrors(lab: Lab, name: string, { probe }: GuestGroupDefinition, host: Host): readonly Finding[] {
  if (host.guest === null) {
    const message = `${host.name} is a node, but only guests can be in the group "${name}"`
    const at = serviceLabPath('groups', name, 'guests')
    return [errorFinding('group-with-node', at, message, 'list guests, or a tag that only guests have')]
  }
  if (resolveGuestEndpoint(lab, host, probe) !== null) return []
  const message = `${host.name} has no known address${probe.network === undefined ? '' : ` in "${probe.network}"`} to probe`
  const help = `give it a static or reserved address in guests/${host.name}.yaml`
  return [errorFinding('probe-without-address', serviceLabPath('groups', name, 'probe'), message, help)]
}

function minimumProblems(
  name: string,
  { guests, minimum }: GuestGroupDefinition,
  members: readonly Host[],
): readonly Finding[] {
  const at = serviceLabPath('groups', name, 'minimum')
  if (members.length < minimum) {
    const message = `the group "${name}" has ${members.length} ${inflect(members, 'guest')}, but its minimum is ${minimum}`
    const help =
      guests === undefined
        ? `list the members under "guests", or write  work: ${name}  in their files`
        : 'add guests, or lower the minimum'
    return [errorFinding('group-too-small', at, message, help)]
  }
  const guestsOn = (node: string) => members.filter(({ guest }) => guest?.node === node).map((host) => host.name)
  const node = members.map(({ guest }) => guest!.node).find((each) => members.length - guestsOn(each).length < minimum)
  if (node === undefined) return []
  const message = `the group "${name}" falls below its minimum of ${minimum} without ${node}, which runs ${guestsOn(node).join(', ')}`
  const fix =
    members.length === minimum
      ? 'add a guest on another node, or lower the minimum'
      : 'spread its guests over more nodes'
  const help = `${fix}. Until then, upkeep updates ${node} only with --accept-outage groups.${name}`
  return [warningFinding('group-needs-one-node', at, message, help)]
}
