/** Checks the DHCP settings and MAC addresses of guests, and whether a managed guest can be reached from its node. */
import { hostLabPath, isManagedHost, type Host, type Lab } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { chooseGuestAccess } from '../../../../renderers/shared/network/guest-networks.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'

export function validateGuestAddresses({ lab }: PartiallyResolvedLab): readonly Finding[] {
  const guests = Object.values(lab.hosts).filter(({ kind }) => kind === 'guest')
  return [...guests.flatMap((guest) => [...checkDhcp(guest), ...checkRoute(lab, guest)]), ...checkUniqueMacs(guests)]
}

function checkDhcp(guest: Host): readonly Finding[] {
  return Object.values(guest.addresses).flatMap(({ network, addresses, gateways, byDhcp }) => {
    if (byDhcp === undefined) return []
    const at = (key: string) => hostLabPath(guest, 'addresses', network, key)
    if (addresses.filter(({ family }) => family === 4).length > 1) {
      const message = `"${guest.name}" uses DHCP in "${network}", so it can have only one IPv4 address there`
      return [errorFinding('dhcp-address', at('address'), message, 'list only the reserved address, or remove "dhcp:"')]
    }
    if (gateways.every((gateway) => gateway.includes(':'))) return []
    const message = `"${guest.name}" uses DHCP in "${network}", so it gets its IPv4 gateway from the DHCP server`
    return [keyErrorFinding('dhcp-gateway', at('gateway'), message, 'remove the gateway, or remove "dhcp:"')]
  })
}

/** Only a guest with `create` is checked, because the lab does not configure the routes of the others. */
function checkRoute(lab: Lab, guest: Host): readonly Finding[] {
  if (guest.guest?.create === undefined || guest.guest.create.existing === true || !isManagedHost(guest)) return []
  const { kind, networks } = chooseGuestAccess(lab, guest)
  const [network] = networks
  const hasGateway = Object.values(guest.addresses).some(({ network: name, gateways, byDhcp }) => {
    const { gateway = [], router } = lab.networks[name]!
    return byDhcp === true || gateways.length + gateway.length + router.length > 0
  })
  if (kind !== 'routed' || network === undefined || hasGateway) return []
  const { node } = guest.guest
  const message = `quorate cannot reach "${guest.name}", because its node "${node}" has no address in "${network}" and the guest has no gateway`
  const help = `set "gateway" for "${network}" in networks.yaml to a router that lets ${node} connect, add an address in one of the node's networks, or write  os: other`
  return [keyErrorFinding('no-way-to-host', hostLabPath(guest, 'addresses', network), message, help)]
}

function checkUniqueMacs(guests: readonly Host[]): readonly Finding[] {
  const owners = new Map<string, string>()
  return guests.flatMap((guest) =>
    Object.values(guest.addresses).flatMap(({ network, mac }) => {
      if (mac === undefined) return []
      const owner = owners.get(mac)
      owners.set(mac, owner ?? guest.name)
      if (owner === undefined) return []
      const at = hostLabPath(guest, 'addresses', network, 'mac')
      return [errorFinding('mac-taken', at, `"${owner}" already has the MAC address ${mac}`, 'choose another one')]
    }),
  )
}
