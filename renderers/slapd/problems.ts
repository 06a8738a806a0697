import { hostPlace, mistakenKey, serviceOf, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { unknownMembers, unknownNetwork } from '../shared/unknown-name.ts'
import { serversOf } from './settings.ts'
import type { SlapdService } from './schema.ts'
import { addressIn } from '../shared/network/address-in.ts'

/** Servers that would be nowhere, or could not copy from each other. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<SlapdService>(lab, 'slapd')
  if (service === null) return []
  const { hosts, network } = service
  if (lab.networks[network] === undefined) return [unknownNetwork(lab, network, servicePlace('slapd', 'network'))]
  const servers = serversOf(lab, service)
  // OpenLDAP's own client with GnuTLS gives an IPv6 address to the server as its name, which the server refuses (measured with 2.5.13).
  const kind = servers.length > 1 ? 'IPv4 address' : 'address'
  const missing = servers.filter((host) =>
    servers.length > 1 ? addressIn(host, network) === null : host.addresses[network] === undefined,
  )
  return [
    ...unknownMembers(lab, hosts, servicePlace('slapd', 'hosts')),
    ...missing.map((host) => {
      const message = `${host.name} runs slapd for "${network}" and has no ${kind} in it`
      const help = `give ${host.name} one, or choose a network in which it has one`
      return mistakenKey('directory-without-address', hostPlace(host, 'addresses'), message, help)
    }),
  ]
}
