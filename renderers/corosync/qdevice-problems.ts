import { isIP } from 'node:net'
import { warningFinding, errorFinding, serviceLabPath, type Finding, type Host, type Lab } from '../renderer.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import { inflect } from '../shared/words.ts'
import { sumBy } from '../shared/collections.ts'
import { resolveQdeviceSettings, type QdeviceDefinition } from './qdevice.ts'

/**
 * Finds quorum device errors that `corosync -t` misses (corosync-qdevice(8), votequorum(5)):
 * - a device that fails together with a node
 * - votes that the algorithm does not allow
 * - a device combined with two_node
 * `votes` lists the votes of each node.
 */
export function validateQdeviceDefinition(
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
  'corosync does not start with both two_node and a quorum device',
  'remove twoNode; with the quorum device, the cluster already survives the loss of one node',
)

function placementProblems(lab: Lab, device: QdeviceDefinition, nodes: readonly Host[]): readonly Finding[] {
  const { network } = device
  if (lab.networks[network] === undefined) return [unknownNetworkError(lab, network, devicePath('network'))]
  const host = Object.hasOwn(lab.hosts, device.host) ? lab.hosts[device.host] : undefined
  if (host === undefined && isIP(device.host) === 0) {
    const message = `"${device.host}" is neither a host in the lab nor an IP address`
    const help = 'write its IP address (corosync must not depend on DNS), or name a host in the lab'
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
        ? 'a cluster node'
        : `a guest on the cluster node ${hostingNode.name}`
    const help = 'run the quorum device on a machine that is independent of the nodes'
    findings.push(
      errorFinding(
        'device-on-node',
        devicePath('host'),
        `the quorum device "${device.host}" is ${description}, so it would fail together with that node`,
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
        `give ${host.name} an address in "${network}", or choose another network`,
      ),
    )
  }
  const unconnectedNodes = nodes.filter((node) => node.addresses[network] === undefined).map(({ name }) => name)
  if (unconnectedNodes.length > 0) {
    const message = `${unconnectedNodes.join(', ')} ${inflect(unconnectedNodes, 'has', 'have')} no address in "${network}", which the nodes use to reach the quorum device`
    findings.push(
      errorFinding(
        'device-out-of-reach',
        devicePath('network'),
        message,
        'choose a network in which every node has an address',
      ),
    )
  }
  return findings
}

function voteProblems(lab: Lab, device: QdeviceDefinition, votes: readonly number[]): readonly Finding[] {
  const total = sumBy(votes, (count) => count)
  const { algorithm, votes: deviceVotes } = resolveQdeviceSettings(lab, device, total) ?? {
    algorithm: 'ffsplit',
    votes: 1,
  }
  const findings: Finding[] = []
  if (algorithm === 'ffsplit' && (deviceVotes !== 1 || votes.some((count) => count !== 1))) {
    const message = `ffsplit requires one vote per node and one for the quorum device, but the nodes have ${votes.join(', ')} and the device has ${deviceVotes}`
    findings.push(
      errorFinding(
        'device-votes',
        devicePath(...(device.votes === undefined ? [] : ['votes'])),
        message,
        'set algorithm: lms, or remove "votes"',
      ),
    )
  } else if (deviceVotes >= total && total > 0) {
    const message = `the quorum device has ${deviceVotes} votes, which must be fewer than the ${total} of all nodes together`
    findings.push(
      errorFinding('device-votes', devicePath('votes'), message, `write  votes: ${Math.max(1, total - 1)}  or less`),
    )
  }
  if (votes.length % 2 === 1) {
    const reason =
      algorithm === 'ffsplit'
        ? 'ffsplit is meant for an even number of nodes, and its vote makes the total even'
        : 'while the device is down, the cluster cannot survive the loss of any node'
    const message = `the cluster has a quorum device and an odd number of nodes (${votes.length}); ${reason}`
    findings.push(
      warningFinding(
        'device-beside-odd-nodes',
        devicePath(),
        message,
        'remove "device", because an odd number of nodes does not need one',
      ),
    )
  }
  return findings
}
