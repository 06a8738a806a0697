import {
  hostLabPath,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { unknownHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import { firstIpInNetwork } from '../shared/network/attachments.ts'
import { describePortConflict } from '../shared/network/ports.ts'
import { acceptableErrorFinding, collectFindings, type Reporter } from '../shared/model/findings.ts'
import { commonAddressFamily, checkSeparateNodes } from '../shared/service-members.ts'
import { etcdTimers, etcdPorts } from './settings.ts'
import type { EtcdService } from './schema.ts'

/**
 * Finds problems that would only show at runtime or when a node fails: members that cannot reach each other, share a
 * node, or never finish an election.
 */
export function validateEtcdService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<EtcdService>(lab, 'etcd')
  if (service === null) return []
  const hosts = selectServiceHosts(lab, service.hosts)
  return collectFindings(serviceLabPath('etcd'), (report) => {
    report.add(unknownHostErrors(lab, service.hosts, report.at('hosts').location))
    checkAddresses(report.at('network'), lab, hosts, service.network)
    checkMembers(report.at('hosts'), hosts)
    checkTimers(report.at(service.election === undefined ? 'heartbeat' : 'election'), service)
    checkClientAccess(report.at('network'), service)
  })
}

function checkAddresses(report: Reporter, lab: Lab, hosts: readonly Host[], network: string): void {
  if (lab.networks[network] === undefined) return report.add([unknownNetworkError(lab, network, report.location)])
  const family = commonAddressFamily(hosts, network)
  for (const host of hosts) {
    if (firstIpInNetwork(host, network, family) !== null) continue
    const message = `${host.name} is an etcd member but has no IPv${family} address in "${network}"`
    const help = `give ${host.name} an IPv${family} address, because all members must use the same IP version`
    report
      .about(hostLabPath(host, 'addresses'))
      .missingAddress(host.name, network)
      .keyError('member-without-address', message, help)
  }
}

function checkMembers(report: Reporter, hosts: readonly Host[]): void {
  checkSeparateNodes(report, 'members-on-one-node', 'members', hosts)
  const count = hosts.length
  if (count % 2 === 1 || count === 0) return
  const message = `etcd has an even number of members (${count}), so it survives the loss of only ${count / 2 - 1}, the same as with ${count - 1}`
  report.warning('even-members', message, 'add or remove a member')
}

/** etcd 3.4 exits with "--election-timeout[400ms] should be at least as 5 times as --heartbeat-interval[100ms]". */
function checkTimers(report: Reporter, service: EtcdService): void {
  const { heartbeat, election } = etcdTimers(service)
  if (election >= 5 * heartbeat) return
  const message = `the election timeout is ${election} ms, but must be at least 5 times the heartbeat interval (${heartbeat} ms)`
  report.error('election-too-short', message, `set  election: ${10 * heartbeat}`)
}

function checkClientAccess(report: Reporter, { clients, network }: EtcdService): void {
  if (clients !== undefined) return
  const message = `etcd has no authentication, so anyone who can reach its members in "${network}" can read and change all data`
  const help = `if all hosts in "${network}" are trusted, accept the risk with  clients: anybody  or else block non-members with a firewall and set  clients: members`
  report.warning('clients-unauthenticated', message, help)
}

/** A k3s server without an external datastore runs an etcd of its own. */
export function findEtcdPortConflicts(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<EtcdService>(lab, 'etcd')
  if (service === null) return []
  const hosts = selectServiceHosts(lab, service.hosts).map(({ name }) => name)
  const message = describePortConflict(lab, { service: 'etcd', hosts, protocol: 'tcp', port: etcdPorts.client })
  const help = 'run the two services on different hosts'
  return message === null ? [] : [acceptableErrorFinding('port-in-use', serviceLabPath('etcd', 'hosts'), message, help)]
}
