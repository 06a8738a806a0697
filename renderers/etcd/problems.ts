import { doubt, hostPlace, hostsOf, mistake, mistakenKey, serviceOf, servicePlace } from '../renderer.ts'
import type { Finding, Host, Lab } from '../renderer.ts'
import { unknownMembers, unknownNetwork } from '../shared/unknown-name.ts'
import { familyOf, timersOf } from './settings.ts'
import type { EtcdService } from './schema.ts'
import { addressIn } from '../shared/network/address-in.ts'

/** What etcd would only say when it runs, or when a node is lost: members that do not reach each other, fall together, or elect for ever. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<EtcdService>(lab, 'etcd')
  if (service === null) return []
  const at = servicePlace('etcd', 'hosts')
  const hosts = hostsOf(lab, service.hosts)
  return [
    ...unknownMembers(lab, service.hosts, at),
    ...(lab.networks[service.network] === undefined
      ? [unknownNetwork(lab, service.network, servicePlace('etcd', 'network'))]
      : addresses(hosts, service.network)),
    ...members(hosts),
    ...timers(service),
    ...strangers(service),
  ]
}

function addresses(hosts: readonly Host[], network: string): readonly Finding[] {
  const family = familyOf(hosts, network)
  return hosts
    .filter((host) => addressIn(host, network, family) === null)
    .map((host) => {
      const message = `${host.name} is a member of etcd and has no IPv${family} address in "${network}"`
      const help = `give ${host.name} one: all members need addresses of the same kind`
      return mistakenKey('member-without-address', hostPlace(host, 'addresses'), message, help)
    })
}

function members(hosts: readonly Host[]): readonly Finding[] {
  const at = servicePlace('etcd', 'hosts')
  const nodeOf = (host: Host) => host.guest?.node ?? host.name
  const together = hosts.flatMap((host, index) => {
    const other = hosts.slice(0, index).find((each) => nodeOf(each) === nodeOf(host))
    if (other === undefined) return []
    const message = `if the node ${nodeOf(host)} fails, two members are lost: ${other.name} and ${host.name}`
    return [mistake('members-on-one-node', at, message, 'use hosts on different nodes')]
  })
  if (hosts.length % 2 === 1 || hosts.length === 0) return together
  const lost = hosts.length / 2 - 1
  const message = `etcd has ${hosts.length} members, an even number: it survives the loss of ${lost}, the same as with ${hosts.length - 1}`
  return [...together, doubt('even-members', at, message, 'add or remove a member')]
}

/** etcd 3.4 ends itself with "--election-timeout[400ms] should be at least as 5 times as --heartbeat-interval[100ms]". */
function timers(service: EtcdService): readonly Finding[] {
  const { heartbeat, election } = timersOf(service)
  if (election >= 5 * heartbeat) return []
  const at = servicePlace('etcd', service.election === undefined ? 'heartbeat' : 'election')
  const message = `the election timeout is ${election} ms; it has to be at least 5 times the heartbeat (${heartbeat} ms)`
  return [mistake('election-too-short', at, message, `set  election: ${10 * heartbeat}`)]
}

function strangers({ clients, network }: EtcdService): readonly Finding[] {
  if (clients !== undefined) return []
  const message = `etcd has no passwords: whoever reaches its members in "${network}" can read and change everything`
  const help = `make sure that only trusted hosts are in "${network}", and accept the risk:  clients: anybody  or let a firewall shut out all others, and write  clients: members`
  return [doubt('clients-unauthenticated', servicePlace('etcd', 'network'), message, help)]
}
