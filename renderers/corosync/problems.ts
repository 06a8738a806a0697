/** Finds errors that `corosync -t` misses or would only report on the host. */
import { isIP } from 'node:net'
import { hostLabPath, serviceDefinition, serviceLabPath, type Finding, type Lab, type Host } from '../renderer.ts'
import { unknownHostError, unknownNetworkError } from '../shared/unknown-name.ts'
import { sumBy } from '../shared/collections.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { formatNamesWithHasOrHave } from '../shared/words.ts'
import {
  corosyncLinks,
  corosyncNodes,
  corosyncTokenTimeoutMs,
  resolveQdeviceSettings,
  findAttachmentWithIp,
  minKnetPingIntervalMs,
  type QdeviceDefinition,
  type CorosyncLink,
} from './settings.ts'
import type { CorosyncService } from './schema.ts'

export function validateCorosyncService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  if (service === null) return []
  const nodes = corosyncNodes(lab, service)
  const links = corosyncLinks(service)
  return collectFindings(serviceLabPath('corosync'), (report) => {
    checkLinkNumbers(report.at('links'), links)
    checkLinks(report.at('links'), lab, links, nodes)
    checkNodes(report, lab, links, nodes)
    checkVotes(report, service, nodes)
    checkDevice(report, lab, service, nodes)
    checkConsensus(report, service)
    checkRetransmits(report, service, nodes.length)
    checkPingTimes(report, service, nodes.length)
  })
}

/**
 * Link 0 is required, because votequorum counts nodes by ring0_addr and otherwise reports "nodelist or
 * quorum.expected_votes must be configured" at startup (3.1.7).
 */
function checkLinkNumbers(report: Reporter, links: readonly CorosyncLink[]): void {
  for (const [index, link] of links.entries()) {
    const first = links.find(({ number }) => number === link.number)!
    if (first === link) continue
    const message = `link number ${link.number} is already used by "${first.network}"`
    report.at(index).error('link-number-taken', message, 'choose an unused link number from 0 to 7')
  }
  if (links.some(({ number }) => number === 0)) return
  const message = 'there is no link 0, which corosync needs to count its nodes'
  report.error('no-link-zero', message, 'remove "number" from the first link')
}

function checkLinks(report: Reporter, lab: Lab, links: readonly CorosyncLink[], nodes: readonly Host[]): void {
  for (const [index, { network }] of links.entries()) {
    const first = links.findIndex((link) => link.network === network)
    if (lab.networks[network] === undefined) {
      report.add([unknownNetworkError(lab, network, report.at(index).location)])
    } else if (first !== index) {
      const help = 'choose another network, because two links in the same network fail together'
      report.at(index).error('link-twice', `"${network}" is already used by link ${first}`, help)
    }
  }
  for (const [index, { names }] of links.entries()) checkKeysAreNodes(report.at(index, 'names'), names, nodes)
}

function checkKeysAreNodes(report: Reporter, byNode: object, nodes: readonly Host[]): void {
  const names = nodes.map(({ name }) => name)
  for (const key of Object.keys(byNode))
    if (!names.includes(key)) report.add([unknownHostError(names, key, report.at(key).location)])
}

function checkNodes(report: Reporter, lab: Lab, links: readonly CorosyncLink[], nodes: readonly Host[]): void {
  if (new Set(nodes.map((node) => node.platform)).size > 1) {
    const help = 'use the same platform for all nodes in the cluster'
    report.at('cluster').error('mixed-platforms', 'Proxmox VE and Debian nodes cannot share a cluster', help)
  }
  for (const node of nodes) {
    const file = report.about(hostLabPath(node))
    for (const { network } of links) {
      if (lab.networks[network] === undefined || node.addresses[network] !== undefined) continue
      const message = `${node.name} has no address in "${network}", but every node needs an address on every corosync link`
      file.at('addresses').keyError('link-missing', message, `give ${node.name} an address in "${network}"`)
    }
    if (node.id !== null) continue
    const message = `${node.name} has no id, which corosync needs as its nodeid`
    file.error('node-id-missing', message, 'add one, for example  id: 1')
  }
}

function checkVotes(report: Reporter, { votes, twoNode, device }: CorosyncService, nodes: readonly Host[]): void {
  checkKeysAreNodes(report.at('votes'), votes ?? {}, nodes)
  const total = sumBy(nodes, ({ name }) => votes?.[name] ?? 1)
  if (twoNode === true && (nodes.length !== 2 || total !== 2)) {
    const message = `two_node requires two nodes with one vote each, but the cluster has ${nodes.length} node(s) with ${total} vote(s) in total`
    report.at('twoNode').error('two-node', message, 'remove twoNode')
  } else if (total % 2 === 0 && twoNode !== true && device === undefined) {
    const message = `the cluster has an even number of votes (${total}), so it can lose only ${total / 2 - 1}. A cluster with ${total - 1} can lose just as many`
    const help = suggestOddVotes(nodes.length, total)
    report.at(votes === undefined ? 'cluster' : 'votes').warning('even-votes', message, help)
  }
}

/** twoNode and the quorum device's default algorithm both need one vote per node. */
function suggestOddVotes(nodeCount: number, totalVotes: number): string {
  if (totalVotes !== nodeCount)
    return nodeCount % 2 === 1 ? 'remove "votes"' : 'remove "votes", and add a quorum device (device:) or a node'
  return nodeCount === 2
    ? 'add a quorum device (device:) or a node, or set twoNode: true unless you use HA'
    : 'add a node, or give one node a second vote (votes: { NAME: 2 })'
}

/** The rules for a quorum device are in corosync-qdevice(8) and votequorum(5). */
function checkDevice(report: Reporter, lab: Lab, service: CorosyncService, nodes: readonly Host[]): void {
  if (service.device === undefined) return
  const votes = nodes.map(({ name }) => service.votes?.[name] ?? 1)
  checkDevicePlacement(report.at('device'), lab, service.device, nodes)
  checkDeviceVotes(report.at('device'), lab, service.device, votes)
  if (service.twoNode !== true) return
  const message = 'corosync does not start with both two_node and a quorum device'
  const help = 'remove twoNode; with the quorum device, the cluster already survives the loss of one node'
  report.at('twoNode').error('device-and-two-node', message, help)
}

function checkDevicePlacement(report: Reporter, lab: Lab, device: QdeviceDefinition, nodes: readonly Host[]): void {
  const { network } = device
  if (lab.networks[network] === undefined)
    return report.add([unknownNetworkError(lab, network, report.at('network').location)])
  const host = Object.hasOwn(lab.hosts, device.host) ? lab.hosts[device.host] : undefined
  if (host === undefined && isIP(device.host) === 0) {
    const message = `"${device.host}" is neither a host in the lab nor an IP address`
    const help = 'write its IP address (corosync must not depend on DNS), or name a host in the lab'
    return report.at('host').error('device-host', message, help)
  }
  const hostingNode = nodes.find(({ name }) => name === host?.name || name === host?.guest?.node)
  if (hostingNode !== undefined || nodes.some((node) => findAttachmentWithIp(node, [device.host]) !== undefined)) {
    const isNode = hostingNode === undefined || hostingNode.name === device.host
    const description = isNode ? 'a cluster node' : `a guest on the cluster node ${hostingNode.name}`
    const message = `the quorum device "${device.host}" is ${description}, so it would fail together with that node`
    const help = 'run the quorum device on a machine that is independent of the nodes'
    report.at('host').error('device-on-node', message, help)
  } else if (host !== undefined && host.addresses[network] === undefined) {
    const help = `give ${host.name} an address in "${network}", or choose another network`
    report
      .at('network')
      .missingAddress(host.name, network)
      .error('device-without-address', `${host.name} has no address in "${network}"`, help)
  }
  const unconnected = nodes.filter((node) => node.addresses[network] === undefined).map(({ name }) => name)
  if (unconnected.length === 0) return
  const message = `${formatNamesWithHasOrHave(unconnected)} no address in "${network}", which the nodes use to reach the quorum device`
  report.at('network').error('device-out-of-reach', message, 'choose a network in which every node has an address')
}

/** `votes` lists the votes of each node. */
function checkDeviceVotes(report: Reporter, lab: Lab, device: QdeviceDefinition, votes: readonly number[]): void {
  const total = sumBy(votes, (count) => count)
  const { algorithm, votes: deviceVotes } = resolveQdeviceSettings(lab, device, total)
  if (algorithm === 'ffsplit' && (deviceVotes !== 1 || votes.some((count) => count !== 1))) {
    const item = device.votes === undefined ? report : report.at('votes')
    const message = `ffsplit requires one vote per node and one for the quorum device, but the nodes have ${votes.join(', ')} and the device has ${deviceVotes}`
    item.error('device-votes', message, 'set algorithm: lms, or remove "votes"')
  } else if (deviceVotes >= total && total > 0) {
    const message = `the quorum device has ${deviceVotes} votes, which must be fewer than the ${total} of all nodes together`
    report.at('votes').error('device-votes', message, `write  votes: ${Math.max(1, total - 1)}  or less`)
  }
  if (votes.length % 2 === 0) return
  const reason =
    algorithm === 'ffsplit'
      ? 'ffsplit is meant for an even number of nodes, and its vote makes the total even'
      : 'while the device is down, the cluster cannot survive the loss of any node'
  const message = `the cluster has a quorum device and an odd number of nodes (${votes.length}); ${reason}`
  const help = 'remove "device", because an odd number of nodes does not need one'
  report.warning('device-beside-odd-nodes', message, help)
}

function checkConsensus(report: Reporter, { token, consensus }: CorosyncService): void {
  if (token === undefined || consensus === undefined || consensus >= token * 1.2) return
  const message = `consensus is ${consensus} ms, but must be at least 1.2 times the token timeout (${token} ms)`
  report.at('consensus').error('consensus-too-short', message, `set it to ${Math.ceil(token * 1.2)}, or remove it`)
}

/**
 * corosync derives the retransmit timeout from `token` and `retransmits`, and rejects a value below 30 ms
 * (corosync.conf(5)).
 */
function checkRetransmits(report: Reporter, service: CorosyncService, nodeCount: number): void {
  const { token = 3000, retransmits = 4 } = service
  const missing = Math.ceil(30 * (retransmits + 0.2) - 1e-6) - corosyncTokenTimeoutMs(service, nodeCount)
  if (missing <= 0) return
  const key = service.token === undefined ? 'retransmits' : 'token'
  const message = `corosync rejects a token timeout of ${token} ms with ${retransmits} retransmits, because each retransmit needs 30 ms`
  report.at(key).error('token-too-short', message, `write  token: ${token + missing}  or more`)
}

/** Validates the ping interval and timeout, because `corosync -t` accepts any combination (3.1.7). */
function checkPingTimes(report: Reporter, service: CorosyncService, nodeCount: number): void {
  if (service.pingInterval === undefined && service.pingTimeout === undefined) return
  const token = corosyncTokenTimeoutMs(service, nodeCount)
  const { pingInterval: interval = Math.floor(token / 4), pingTimeout: timeout = Math.floor(token / 2) } = service
  const item = report.at(service.pingTimeout === undefined ? 'pingInterval' : 'pingTimeout')
  // A ping is delayed until the next tick of knet's timer.
  if (timeout <= Math.ceil(interval / minKnetPingIntervalMs) * minKnetPingIntervalMs) {
    const message = `the link would not stay up, because corosync pings every ${interval} ms and marks a link as down after ${timeout} ms without a reply`
    const help = 'remove pingInterval and pingTimeout, or set both, with a timeout of at least three intervals'
    item.error('pings-too-rare', message, help)
  } else if (timeout >= token && service.links.length > 1) {
    const message = `failover to the next link would be too late, because corosync detects a broken link after ${timeout} ms but drops a node after ${token} ms`
    item.acceptableError('ping-timeout-too-long', message, 'remove pingTimeout; the default is half the token timeout')
  }
}
