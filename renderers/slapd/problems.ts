import { hostLabPath, keyErrorFinding, serviceDefinition, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import { slapdServerHosts } from './settings.ts'
import type { SlapdService } from './schema.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'

/** Finds servers that have no address or could not replicate from each other. */
export function validateSlapdService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<SlapdService>(lab, 'slapd')
  if (service === null) return []
  const { hosts, network } = service
  if (lab.networks[network] === undefined)
    return [unknownNetworkError(lab, network, serviceLabPath('slapd', 'network'))]
  const servers = slapdServerHosts(lab, service)
  // Replication needs IPv4, because OpenLDAP's client with GnuTLS sends an IPv6 address as the server name, which the
  // server rejects (tested with 2.5.13).
  const kind = servers.length > 1 ? 'IPv4 address' : 'address'
  const missing = servers.filter((host) =>
    servers.length > 1 ? firstHostAddressInNetwork(host, network) === null : host.addresses[network] === undefined,
  )
  return [
    ...errorsForUnknownHostsInList(lab, hosts, serviceLabPath('slapd', 'hosts')),
    ...missing.map((host) => {
      const message = `${host.name} runs slapd for "${network}" but has no ${kind} in that network`
      const help = `give ${host.name} an ${kind} in "${network}", or choose another network`
      return keyErrorFinding('directory-without-address', hostLabPath(host, 'addresses'), message, help)
    }),
  ]
}
