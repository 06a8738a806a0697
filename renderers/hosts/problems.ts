import { hostPlace, hostsOf, mistakenKey, serviceOf, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { unknownMembers, unknownNetwork } from '../shared/unknown-name.ts'
import type { HostsService } from './schema.ts'

/** Hosts that would get a file without their own name. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<HostsService>(lab, 'hosts')
  if (service === null) return []
  const { network, hosts } = service
  if (lab.networks[network] === undefined) return [unknownNetwork(lab, network, servicePlace('hosts', 'network'))]
  const nameless = hostsOf(lab, hosts ?? ['nodes']).filter((host) => host.addresses[network] === undefined)
  return [
    ...unknownMembers(lab, hosts ?? [], servicePlace('hosts', 'hosts')),
    ...nameless.map((host) => {
      const message = `${host.name} has no address in "${network}" that /etc/hosts could give its name`
      const help = `give ${host.name} an address in "${network}", or choose another network for /etc/hosts`
      return mistakenKey('name-without-address', hostPlace(host, 'addresses'), message, help)
    }),
  ]
}
