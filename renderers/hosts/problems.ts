import {
  doubt,
  hostPlace,
  hostsOf,
  mistakenKey,
  serviceOf,
  servicePlace,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { unknownMembers, unknownNetwork } from '../shared/unknown-name.ts'
import type { HostsService } from './schema.ts'

/** Hosts that would get a file without their own name. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<HostsService>(lab, 'hosts')
  if (service === null) return []
  const { network, hosts } = service
  if (lab.networks[network] === undefined) return [unknownNetwork(lab, network, servicePlace('hosts', 'network'))]
  const members = hostsOf(lab, hosts ?? ['nodes'])
  const nameless = members.filter((host) => host.addresses[network] === undefined)
  return [
    ...unknownMembers(lab, hosts ?? [], servicePlace('hosts', 'hosts')),
    ...nameless.map((host) => {
      const message = `${host.name} has no address in "${network}" that /etc/hosts could give its name`
      const help = `give ${host.name} an address in "${network}", or choose another network for /etc/hosts`
      return mistakenKey('name-without-address', hostPlace(host, 'addresses'), message, help)
    }),
    ...members.filter(({ guest }) => guest?.type === 'vm' && guest.create !== undefined).map(overwrittenAtBoot),
  ]
}

/** Proxmox VE always gives cloud-init "manage_etc_hosts: true" (qemu-server 9.2.6, Cloudinit.pm). */
function overwrittenAtBoot({ name }: Host): Finding {
  const message = `cloud-init overwrites /etc/hosts of the VM ${name} at every boot, and the next deployment then stops because of drift`
  const help = `leave ${name} out of "hosts", and give it the lab's names through DNS (services/dnsmasq.yaml)`
  return doubt('hosts-overwritten-by-cloud-init', servicePlace('hosts', 'hosts'), message, help)
}
