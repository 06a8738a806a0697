import {
  hostLabPath,
  selectServiceHosts,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import type { HostsService } from './schema.ts'

/** Reports hosts whose /etc/hosts would not contain their own name. */
export function validateHostsFileService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<HostsService>(lab, 'hosts')
  if (service === null) return []
  const { network, hosts } = service
  if (lab.networks[network] === undefined)
    return [unknownNetworkError(lab, network, serviceLabPath('hosts', 'network'))]
  const withoutAddress = selectServiceHosts(lab, hosts ?? ['nodes']).filter(
    (host) => host.addresses[network] === undefined,
  )
  return [
    ...errorsForUnknownHostsInList(lab, hosts ?? [], serviceLabPath('hosts', 'hosts')),
    ...withoutAddress.map((host) => {
      const message = `${host.name} has no address in "${network}", so its /etc/hosts would not contain its own name`
      const help = `give ${host.name} an address in "${network}", or choose another network for /etc/hosts`
      return keyErrorFinding('name-without-address', hostLabPath(host, 'addresses'), message, help)
    }),
  ]
}
