/** Checks the DHCP settings and MAC addresses of guests. */
import { hostLabPath, type Host } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'

export function validateGuestAddresses({ lab }: PartiallyResolvedLab): readonly Finding[] {
  const guests = Object.values(lab.hosts).filter(({ kind }) => kind === 'guest')
  return [...guests.flatMap(checkDhcp), ...checkUniqueMacs(guests)]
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
