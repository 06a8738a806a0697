import {
  warningFinding,
  hostLabPath,
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { unknownHostError, unknownNetworkError } from '../shared/unknown-name.ts'
import { sumBy } from '../shared/collections.ts'
import { validateQdeviceDefinition } from './qdevice-problems.ts'
import { validateKnetPingTimes } from './pings.ts'
import { corosyncLinks, corosyncNodes, corosyncTokenTimeoutMs } from './settings.ts'
import type { CorosyncService } from './schema.ts'

/**
 * Finds errors that `corosync -t` misses or would only report on the host: networks, votes, link numbers and two-node
 * clusters.
 */
export function validateCorosyncService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  if (service === null) return []
  const cluster = corosyncNodes(lab, service)
  const counts = cluster.map((node) => service.votes?.[node.name] ?? 1)
  return [
    ...linkProblems(lab, service),
    ...nodeProblems(lab, service),
    ...voteProblems(lab, service),
    ...validateQdeviceDefinition(lab, service.device, cluster, counts, service.twoNode === true),
    ...consensusProblems(service),
    ...retransmitProblems(service, cluster.length),
    ...validateKnetPingTimes(lab, service),
  ]
}

function linkProblems(lab: Lab, service: CorosyncService): readonly Finding[] {
  const all = corosyncLinks(service).map(({ network }) => network)
  return [...linkNumberProblems(service), ...all.flatMap(checkLink), ...unknownNodeNameProblems(lab, service)]

  function checkLink(network: string, index: number): readonly Finding[] {
    const at = serviceLabPath('corosync', 'links', index)
    if (lab.networks[network] === undefined) return [unknownNetworkError(lab, network, at)]
    if (all.indexOf(network) === index) return []
    return [
      errorFinding(
        'link-twice',
        at,
        `"${network}" is already used by link ${all.indexOf(network)}`,
        'choose another network, because two links in the same network fail together',
      ),
    ]
  }
}

/** Reports entries in a link's `names` that are not cluster nodes. */
function unknownNodeNameProblems(lab: Lab, service: CorosyncService): readonly Finding[] {
  const nodeNames = corosyncNodes(lab, service).map(({ name }) => name)
  return corosyncLinks(service).flatMap(({ names }, index) =>
    Object.keys(names)
      .filter((name) => !nodeNames.includes(name))
      .map((name) => unknownHostError(nodeNames, name, serviceLabPath('corosync', 'links', index, 'names', name))),
  )
}

/**
 * Link 0 is required, because votequorum counts nodes by ring0_addr and otherwise reports "nodelist or
 * quorum.expected_votes must be configured" at startup (3.1.7).
 */
function linkNumberProblems(service: CorosyncService): readonly Finding[] {
  const all = corosyncLinks(service).map(({ number }) => number)
  const duplicates = all.flatMap((number, index) => {
    if (all.indexOf(number) === index) return []
    const at = serviceLabPath('corosync', 'links', index)
    const message = `link number ${number} is already used by "${corosyncLinks(service)[all.indexOf(number)]?.network}"`
    return [errorFinding('link-number-taken', at, message, 'choose an unused link number from 0 to 7')]
  })
  if (all.includes(0)) return duplicates
  const message = 'there is no link 0, which corosync needs to count its nodes'
  return [
    ...duplicates,
    errorFinding('no-link-zero', serviceLabPath('corosync', 'links'), message, 'remove "number" from the first link'),
  ]
}

function nodeProblems(lab: Lab, service: CorosyncService): readonly Finding[] {
  const networks = corosyncLinks(service).map(({ network }) => network)
  const cluster = corosyncNodes(lab, service)
  const platforms = new Set(cluster.map((node) => node.platform))
  const mixedPlatformsError = errorFinding(
    'mixed-platforms',
    serviceLabPath('corosync', 'cluster'),
    'Proxmox VE and Debian nodes cannot share a cluster',
    'use the same platform for all nodes in the cluster',
  )
  return [
    ...(platforms.size > 1 ? [mixedPlatformsError] : []),
    ...cluster.flatMap((node) => [
      ...networks
        .filter((network) => lab.networks[network] !== undefined && node.addresses[network] === undefined)
        .map((network) =>
          keyErrorFinding(
            'link-missing',
            hostLabPath(node, 'addresses'),
            `${node.name} has no address in "${network}", but every node needs an address on every corosync link`,
            `give ${node.name} an address in "${network}"`,
          ),
        ),
      ...(node.id === null
        ? [
            errorFinding(
              'node-id-missing',
              hostLabPath(node),
              `${node.name} has no id, which corosync needs as its nodeid`,
              'add one, for example  id: 1',
            ),
          ]
        : []),
    ]),
  ]
}

function voteProblems(lab: Lab, service: CorosyncService): readonly Finding[] {
  const cluster = corosyncNodes(lab, service)
  const names = cluster.map((node) => node.name)
  const total = sumBy(cluster, (node) => service.votes?.[node.name] ?? 1)
  const unknownNodes = Object.keys(service.votes ?? {}).filter((name) => !names.includes(name))
  const findings = unknownNodes.map((name) => unknownHostError(names, name, serviceLabPath('corosync', 'votes', name)))
  const at = serviceLabPath('corosync', service.votes === undefined ? 'cluster' : 'votes')
  if (service.twoNode === true && (cluster.length !== 2 || total !== 2)) {
    const message = `two_node requires two nodes with one vote each, but the cluster has ${cluster.length} node(s) with ${total} vote(s) in total`
    findings.push(errorFinding('two-node', serviceLabPath('corosync', 'twoNode'), message, 'remove twoNode'))
  } else if (total % 2 === 0 && service.twoNode !== true && service.device === undefined) {
    const toleratedLosses = total / 2 - 1
    const message = `the cluster has an even number of votes (${total}), so it can lose only ${toleratedLosses}. A cluster with ${total - 1} can lose just as many`
    findings.push(warningFinding('even-votes', at, message, suggestOddVotes(cluster.length, total)))
  }
  return findings
}

/** twoNode and the quorum device's default algorithm both need one vote per node. */
function suggestOddVotes(nodeCount: number, totalVotes: number): string {
  if (totalVotes !== nodeCount)
    return nodeCount % 2 === 1 ? 'remove "votes"' : 'remove "votes", and add a quorum device (device:) or a node'
  return nodeCount === 2
    ? 'add a quorum device (device:) or a node, or set twoNode: true unless you use HA'
    : 'add a node, or give one node a second vote (votes: { NAME: 2 })'
}

function consensusProblems(service: CorosyncService): readonly Finding[] {
  const { token, consensus } = service
  if (token === undefined || consensus === undefined || consensus >= token * 1.2) return []
  return [
    errorFinding(
      'consensus-too-short',
      serviceLabPath('corosync', 'consensus'),
      `consensus is ${consensus} ms, but must be at least 1.2 times the token timeout (${token} ms)`,
      `set it to ${Math.ceil(token * 1.2)}, or remove it`,
    ),
  ]
}

/**
 * corosync derives the retransmit timeout from `token` and `retransmits`, and rejects a value below 30 ms
 * (corosync.conf(5)).
 */
function retransmitProblems(service: CorosyncService, nodeCount: number): readonly Finding[] {
  const { token = 3000, retransmits = 4 } = service
  const missing = Math.ceil(30 * (retransmits + 0.2) - 1e-6) - corosyncTokenTimeoutMs(service, nodeCount)
  if (missing <= 0) return []
  const at = serviceLabPath('corosync', service.token === undefined ? 'retransmits' : 'token')
  const message = `corosync rejects a token timeout of ${token} ms with ${retransmits} retransmits, because each retransmit needs 30 ms`
  return [errorFinding('token-too-short', at, message, `write  token: ${token + missing}  or more`)]
}
