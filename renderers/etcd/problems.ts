import {
  warningFinding,
  hostLabPath,
  selectServiceHosts,
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
} from '../renderer.ts'
import type { Finding, Host, Lab } from '../renderer.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import { etcdAddressFamily, etcdHeartbeatAndElectionMs } from './settings.ts'
import type { EtcdService } from './schema.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'
import { describePortConflict } from '../shared/daemon-ports.ts'
import { etcdPorts } from './member.ts'

/**
 * Finds problems that would only show at runtime or when a node fails: members that cannot reach each other, share a
 * node, or never finish an election.
 */
export function validateEtcdService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<EtcdService>(lab, 'etcd')
  if (service === null) return []
  const at = serviceLabPath('etcd', 'hosts')
  const hosts = selectServiceHosts(lab, service.hosts)
  return [
    ...errorsForUnknownHostsInList(lab, service.hosts, at),
    ...(lab.networks[service.network] === undefined
      ? [unknownNetworkError(lab, service.network, serviceLabPath('etcd', 'network'))]
      : checkAddresses(hosts, service.network)),
    ...checkMembers(hosts),
    ...checkTimers(service),
    ...checkClientAccess(service),
  ]
}

function checkAddresses(hosts: readonly Host[], network: string): readonly Finding[] {
  const family = etcdAddressFamily(hosts, network)
  return hosts
    .filter((host) => firstHostAddressInNetwork(host, network, family) === null)
    .map((host) => {
      const message = `${host.name} is an etcd member but has no IPv${family} address in "${network}"`
      const help = `give ${host.name} an IPv${family} address, because all members must use the same IP version`
      return keyErrorFinding('member-without-address', hostLabPath(host, 'addresses'), message, help)
    })
}

function checkMembers(hosts: readonly Host[]): readonly Finding[] {
  const at = serviceLabPath('etcd', 'hosts')
  const nodeName = (host: Host) => host.guest?.node ?? host.name
  const sameNodeFindings = hosts.flatMap((host, index) => {
    const other = hosts.slice(0, index).find((candidate) => nodeName(candidate) === nodeName(host))
    if (other === undefined) return []
    const message = `if the node ${nodeName(host)} fails, two members are lost: ${other.name} and ${host.name}`
    return [errorFinding('members-on-one-node', at, message, 'use hosts on different nodes')]
  })
  if (hosts.length % 2 === 1 || hosts.length === 0) return sameNodeFindings
  const toleratedLosses = hosts.length / 2 - 1
  const message = `etcd has an even number of members (${hosts.length}), so it survives the loss of only ${toleratedLosses}, the same as with ${hosts.length - 1}`
  return [...sameNodeFindings, warningFinding('even-members', at, message, 'add or remove a member')]
}

/** etcd 3.4 exits with "--election-timeout[400ms] should be at least as 5 times as --heartbeat-interval[100ms]". */
function checkTimers(service: EtcdService): readonly Finding[] {
  const { heartbeat, election } = etcdHeartbeatAndElectionMs(service)
  if (election >= 5 * heartbeat) return []
  const at = serviceLabPath('etcd', service.election === undefined ? 'heartbeat' : 'election')
  const message = `the election timeout is ${election} ms, but must be at least 5 times the heartbeat interval (${heartbeat} ms)`
  return [errorFinding('election-too-short', at, message, `set  election: ${10 * heartbeat}`)]
}

function checkClientAccess({ clients, network }: EtcdService): readonly Finding[] {
  if (clients !== undefined) return []
  const message = `etcd has no authentication, so anyone who can reach its members in "${network}" can read and change all data`
  const help = `if all hosts in "${network}" are trusted, accept the risk with  clients: anybody  or else block non-members with a firewall and set  clients: members`
  return [warningFinding('clients-unauthenticated', serviceLabPath('etcd', 'network'), message, help)]
}

/** A k3s server without an external datastore runs an etcd of its own. */
export function findEtcdPortConflicts(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<EtcdService>(lab, 'etcd')
  if (service === null) return []
  const hosts = selectServiceHosts(lab, service.hosts).map(({ name }) => name)
  const message = describePortConflict(lab, { service: 'etcd', hosts, protocol: 'tcp', port: etcdPorts.client })
  return message === null
    ? []
    : [
        warningFinding(
          'port-in-use',
          serviceLabPath('etcd', 'hosts'),
          message,
          'run the two services on different hosts',
        ),
      ]
}
