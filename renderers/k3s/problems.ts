import {
  hostLabPath,
  selectServiceHosts,
  virtualIps,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { isIpAddress, subnetsOverlap } from '../shared/network/subnet.ts'
import { requiredHostErrors, unknownHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import { firstIpInNetwork } from '../shared/network/attachments.ts'
import { selectHostsInOrder, checkSeparateNodes } from '../shared/service-members.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { k3sAgentTokenSecretId } from './parts.ts'
import { findFlannelInterface, k3sRanges, needsFlannelInterface } from './settings.ts'
import type { K3sService } from './schema.ts'

/** Finds problems that would only show when k3s runs or when a node fails. */
export function validateK3sService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<K3sService>(lab, 'k3s')
  if (service === null) return []
  const servers = selectHostsInOrder(lab, service.servers)
  const agents = selectServiceHosts(lab, service.agents ?? [])
  return collectFindings(serviceLabPath('k3s'), (report) => {
    report.add(requiredHostErrors(lab, service.servers, report.at('servers').location))
    report.add(unknownHostErrors(lab, service.agents ?? [], report.at('agents').location))
    checkAddresses(report, lab, service, [...servers, ...agents])
    checkPodNetwork(report.at('network'), lab, service, [...servers, ...agents])
    checkAgents(report.at('agents'), service, servers, agents)
    checkServerPlacement(report.at('servers'), service, servers)
    for (const key of ['pods', 'services'] as const)
      checkRange(service[key] === undefined ? report : report.at(key), lab, service, key)
    checkDatastore(report.at('datastore'), service)
    checkContainers(report, [...servers, ...agents])
  })
}

function checkAddresses(report: Reporter, lab: Lab, { network: name, api }: K3sService, hosts: readonly Host[]): void {
  const network = lab.networks[name]
  if (network === undefined) return report.add([unknownNetworkError(lab, name, report.at('network').location)])
  for (const host of hosts) {
    if (firstIpInNetwork(host, name) !== null) continue
    const message = `${host.name} runs k3s but has no IPv4 address in "${name}"`
    const help = `give ${host.name} an IPv4 address in "${name}"`
    report
      .about(hostLabPath(host, 'addresses'))
      .missingAddress(host.name, name)
      .keyError('k3s-without-address', message, help)
  }
  if (api !== undefined && virtualIps(network, api).length === 0) {
    const help = formatDidYouMean(api, Object.keys(network.virtual ?? {}), 'name under "virtual:" in networks.yaml')
    report.at('api').error('unknown-virtual-address', `network "${name}" has no virtual IP "${api}"`, help)
  }
}

function checkPodNetwork(report: Reporter, lab: Lab, service: K3sService, hosts: readonly Host[]): void {
  const members = hosts.filter((host) => firstIpInNetwork(host, service.network) !== null)
  const stray = members.find(
    (host) =>
      needsFlannelInterface(host, service) && findFlannelInterface(lab, host, service).flannelInterface === undefined,
  )
  if (stray === undefined || new Set(members).size < 2) return
  const message = `${stray.name} reaches "${service.network}" over several interfaces, but flannel uses only one, so pods would talk over that of the default route`
  const help = 'choose a network with a switch, or name the interface for pods with "podInterface"'
  report.acceptableError('k3s-pods-in-other-network', message, help)
}

function checkAgents(report: Reporter, service: K3sService, servers: readonly Host[], agents: readonly Host[]): void {
  for (const { name } of agents.filter((host) => servers.includes(host))) {
    const message = `${name} is already a server, and every server also acts as an agent`
    report.error('server-and-agent', message, `remove ${name} from "servers" or "agents"`)
  }
  if (service.agents !== undefined && service.agentToken === undefined) {
    const message = 'without "agentToken", the agents get the server token, which gives full access to the cluster'
    const help = `add "agentToken: true", and run: npx --no-install quorate secrets generate ${k3sAgentTokenSecretId}. A running cluster then restarts its members one at a time. To keep the server token on the agents, add "agentToken: false"`
    report.acceptableError('k3s-agents-have-server-token', message, help)
  }
}

function checkServerPlacement(report: Reporter, { datastore }: K3sService, servers: readonly Host[]): void {
  checkSeparateNodes(report, 'servers-on-one-node', 'servers', servers)
  const count = servers.length
  if (datastore !== undefined || count % 2 === 1 || count === 0) return
  const message = `k3s has an even number of servers (${count}), so its etcd survives the loss of only ${count / 2 - 1}, the same as with ${count - 1}`
  report.warning('even-servers', message, 'add a server, or turn one into an agent')
}

/**
 * flannel gives a pod's connections the address of its host, so no firewall at the datastore can tell the two apart. A
 * pod has its own loopback interface.
 */
function checkDatastore(report: Reporter, { datastore = [] }: K3sService): void {
  const url = datastore.find((each) => /^http:\/\/(?!127\.|(?:localhost|\[::1\])(?::|$))/.test(each))
  if (url === undefined) return

  const message = `pods can read and change all Kubernetes data at ${url}, because it has no authentication and a firewall sees a pod as its host`
  const help =
    'for a new cluster, remove "datastore" to use the embedded etcd, and run no other etcd on the servers; an existing cluster cannot change its datastore, so run only pods that you trust'
  report.warning('k3s-datastore-unprotected', message, help)
}

/** A range must not overlap any address in the lab, because packets for it would be routed into the cluster. */
function checkRange(report: Reporter, lab: Lab, service: K3sService, key: 'pods' | 'services'): void {
  const ranges = k3sRanges(service)
  const range = ranges[key]
  const [start = '', bits] = range.split('/')
  if (!isIpAddress(start) || Number(bits) > 28) {
    const help = 'use a range such as 10.42.0.0/16'
    return report.error('k3s-range', `${range} is not a valid address range for ${key}`, help)
  }
  const taken: { subnet: string; owner: string }[] = []
  for (const { name, subnets } of Object.values(lab.networks))
    for (const subnet of subnets) taken.push({ subnet, owner: `network "${name}"` })
  for (const host of Object.values(lab.hosts))
    for (const { ip } of Object.values(host.addresses).flatMap(({ addresses }) => addresses))
      taken.push({ subnet: `${ip}/${ip.includes(':') ? 128 : 32}`, owner: host.name })
  if (key === 'services') taken.push({ subnet: ranges.pods, owner: 'the range for pods' })
  const conflict = taken.find(({ subnet }) => isIpAddress(subnet.split('/')[0]!) && subnetsOverlap(range, subnet))
  if (conflict === undefined) return
  const message = `the range for ${key} (${range}) overlaps ${conflict.owner} (${conflict.subnet})`
  report.error('k3s-range-taken', message, `set "${key}" to a range that nothing else in the lab uses`)
}

/** Warns about containers created by quorate, because they are unprivileged. */
function checkContainers(report: Reporter, hosts: readonly Host[]): void {
  for (const host of hosts) {
    if (host.guest?.type !== 'lxc' || host.guest.create === undefined) continue
    const message = `${host.name} is an unprivileged container, in which k3s does not start without manual changes`
    const help = 'use a VM:  type: vm  with an "image" under "create"'
    report.about(hostLabPath(host, 'type')).warning('k3s-in-container', message, help)
  }
}
