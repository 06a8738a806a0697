import { isIP } from 'node:net'
import { warningFinding, errorFinding, serviceLabPath, type Finding, type Host, type Lab } from '../renderer.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import { resolveQdevice, type QdeviceDefinition } from './qdevice.ts'

/**
 * Finds quorum device errors that `corosync -t` misses (corosync-qdevice(8), votequorum(5)): a device that fails
 * together with a node, votes that the algorithm does not allow, and a device combined with two_node. `votes` lists the
 * votes of each node.
 */
export function qdeviceProblems(
  lab: Lab,
  device: QdeviceDefinition | undefined,
  nodes: readonly Host[],
  votes: readonly number[],
  twoNode: boolean,
): readonly Finding[] {
  if (device === undefined) return []
  return [
    ...placementProblems(lab, device, nodes),
    ...voteProblems(lab, device, votes),
    ...(twoNode ? [twoNodeConflict] : []),
  ]
}

const devicePath = (...path: readonly string[]) => serviceLabPath('corosync', 'device', ...path)

const twoNodeConflict = errorFinding(
  'device-and-two-node',
  serviceLabPath('corosync', 'twoNode'),
  'two_node and a quorum device exclude each other: corosync does not start with both',
  'take twoNode out: with the device two nodes can spare one',
)

function placementProblems(lab: Lab, device: QdeviceDefinition, nodes: readonly Host[]): readonly Finding[] {
  const { network } = device
  if (lab.networks[network] === undefined) return [unknownNetworkError(lab, network, devicePath('network'))]
  const host = Object.hasOwn(lab.hosts, device.host) ? lab.hosts[device.host] : undefined
  if (host === undefined && isIP(device.host) === 0) {
    const message = `"${device.host}" is neither a host of the lab nor a literal address`
    const help = 'write its address (corosync must not hang on the resolution of names), or name a host of the lab'
    return [errorFinding('device-host', devicePath('host'), message, help)]
  }
  const hostingNode = nodes.find(({ name }) => name === host?.name || name === host?.guest?.node)
  const addresses = new Set(
    nodes
      .flatMap((node) => Object.values(node.addresses).flatMap((attachment) => attachment.addresses))
      .map(({ ip }) => ip),
  )
  const findings: Finding[] = []
  if (hostingNode !== undefined || addresses.has(device.host)) {
    const description =
      hostingNode === undefined || hostingNode.name === device.host
        ? 'a node of the cluster'
        : `a guest on ${hostingNode.name}, a node of the cluster`
    const help = 'put it on a machine that does not fail together with a node'
    findings.push(
      errorFinding(
        'device-on-node',
        devicePath('host'),
        `the device "${device.host}" is ${description}: they fail together`,
        help,
      ),
    )
  } else if (host !== undefined && host.addresses[network] === undefined) {
    const message = `${host.name} has no address in "${network}"`
    findings.push(
      errorFinding(
        'device-without-address',
        devicePath('network'),
        message,
        `give ${host.name} an address there, or name another network`,
      ),
    )
  }
  const unconnectedNodes = nodes.filter((node) => node.addresses[network] === undefined).map(({ name }) => name)
  if (unconnectedNodes.length > 0) {
    const message = `${unconnectedNodes.join(', ')} ${unconnectedNodes.length === 1 ? 'has' : 'have'} no address in "${network}", by which the nodes reach the device`
    findings.push(
      errorFinding('device-out-of-reach', devicePath('network'), message, 'name a network that all nodes stand in'),
    )
  }
  return findings
}

function voteProblems(lab: Lab, device: QdeviceDefinition, votes: readonly number[]): readonly Finding[] {
  const total = votes.reduce((sum, count) => sum + count, 0)
  const { algorithm, votes: deviceVotes } = resolveQdevice(lab, device, total) ?? { algorithm: 'ffsplit', votes: 1 }
  const findings: Finding[] = []
  if (algorithm === 'ffsplit' && (deviceVotes !== 1 || votes.some((count) => count !== 1))) {
    const message = `ffsplit is for nodes with a vote each and a device with one; here are nodes with ${votes.join(', ')} and a device with ${deviceVotes}`
    findings.push(
      errorFinding(
        'device-votes',
        devicePath(...(device.votes === undefined ? [] : ['votes'])),
        message,
        'set algorithm: lms, or leave the votes out',
      ),
    )
  } else if (deviceVotes >= total && total > 0) {
    const message = `the device has ${deviceVotes} votes, and all nodes together have ${total}: it alone would be a quorum`
    findings.push(
      errorFinding('device-votes', devicePath('votes'), message, `give it ${Math.max(1, total - 1)} at most`),
    )
  }
  if (votes.length % 2 === 1) {
    const reason =
      algorithm === 'ffsplit'
        ? 'ffsplit is for an even number, and with its vote the total is even'
        : 'when the device is down, no node may fail any more'
    const message = `the cluster has ${votes.length} nodes, an odd number, and a quorum device: ${reason}`
    findings.push(
      warningFinding(
        'device-beside-odd-nodes',
        devicePath(),
        message,
        'take the device out: an odd number of nodes needs none',
      ),
    )
  }
  return findings
}
