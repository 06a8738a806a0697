import {
  errorFinding,
  hostLabPath,
  keyErrorFinding,
  selectHosts,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Lab,
} from '../renderer.ts'
import type { CephSettings } from '../shared/model/ceph-settings.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import { inflect } from '../shared/words.ts'
import { resolveCephClient } from './flows.ts'
import { minimumCephMonitors, minimumCephOsdNodes } from './groups.ts'
import type { CephService } from './schema.ts'
import { cephDaemonKeys, listCephMembers, resolveCephSettings } from './settings.ts'
import { sharedCorosyncLinkWarnings } from './shared-link.ts'

export function validateCephService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<CephService>(lab, 'ceph')
  if (service === null) return []
  const settings = resolveCephSettings(lab, service)
  const nameErrors = [
    ...unknownNetworkErrors(lab, service),
    ...cephDaemonKeys.flatMap((key) => nodeListErrors(lab, key, service[key] ?? [])),
  ]
  const errors = [
    ...(nameErrors.length > 0 ? nameErrors : missingAddressErrors(lab, settings)),
    ...sizeErrors(service, settings),
    ...clientErrors(lab, service),
  ]
  return errors.length > 0
    ? errors
    : [
        ...singleReplicaWarnings(settings),
        ...redundancyWarnings(settings),
        ...sharedCorosyncLinkWarnings(lab, settings),
      ]
}

function unknownNetworkErrors(lab: Lab, service: CephService): readonly Finding[] {
  return (['network', 'clusterNetwork'] as const).flatMap((key) => {
    const name = service[key]
    if (name === undefined || Object.hasOwn(lab.networks, name)) return []
    return [unknownNetworkError(lab, name, serviceLabPath('ceph', key))]
  })
}

function nodeListErrors(lab: Lab, key: string, entries: readonly string[]): readonly Finding[] {
  const guestErrors = entries.flatMap((entry, index) => {
    const guest = selectHosts(lab, [entry]).find(({ kind }) => kind === 'guest')
    if (guest === undefined) return []
    const message = `${guest.name} is a guest, but only nodes can be listed under "${key}"`
    const help = 'list nodes, "nodes", or a tag that only nodes have. Guests that use Ceph belong under "clients"'
    return [errorFinding('ceph-daemon-on-guest', serviceLabPath('ceph', key, index), message, help)]
  })
  return [...errorsForUnknownHostsInList(lab, entries, serviceLabPath('ceph', key)), ...guestErrors]
}

function missingAddressErrors(lab: Lab, settings: CephSettings): readonly Finding[] {
  const { network, clusterNetwork, osds } = settings
  return listCephMembers(lab, settings).flatMap((node) =>
    [network, ...(clusterNetwork !== undefined && osds.includes(node.name) ? [clusterNetwork] : [])]
      .filter((name) => (node.addresses[name]?.addresses.length ?? 0) === 0)
      .map((name) => {
        const message = `${node.name} runs Ceph but has no address in "${name}", Ceph's ${name === network ? 'public' : 'cluster'} network`
        const help = `give ${node.name} an address in "${name}", or remove the node from services/ceph.yaml`
        return keyErrorFinding('member-without-address', hostLabPath(node, 'addresses'), message, help)
      }),
  )
}

function sizeErrors(service: CephService, { size, minSize }: CephSettings): readonly Finding[] {
  if (minSize <= size) return []
  const at = serviceLabPath('ceph', service.minSize === undefined ? 'size' : 'minSize')
  const message = `minSize (${minSize}) is larger than size (${size})`
  return [errorFinding('ceph-min-size-above-size', at, message, 'use the values that "ceph osd pool ls detail" shows')]
}

function clientErrors(lab: Lab, { network, clients = [] }: CephService): readonly Finding[] {
  return clients.flatMap((entry, index) => {
    const at = serviceLabPath('ceph', 'clients', index)
    const sources = resolveCephClient(lab, network, entry)
    if (sources === null) {
      const hosts = Object.values(lab.hosts)
      const names = [...Object.keys(lab.networks), ...hosts.flatMap(({ name, tags }) => [name, ...tags])]
      const message = `"${entry}" is not a host, a tag, a network, an IP address or a subnet`
      return [errorFinding('unknown-client', at, message, formatDidYouMeanHelp(entry, names, 'host'))]
    }
    const unknown = sources.findIndex(({ from }) => from.length === 0)
    if (unknown === -1) return []
    const message = `${selectHosts(lab, [entry])[unknown]?.name ?? entry} has no known address that the firewall could allow`
    return [
      errorFinding('client-without-address', at, message, 'give it a static or reserved address, or list its subnet'),
    ]
  })
}

function singleReplicaWarnings({ size, minSize, osds }: CephSettings): readonly Finding[] {
  if (minSize > 1) return []
  const message =
    size === 1
      ? 'with size 1 and minSize 1, Ceph has a single replica, so one failed disk loses data'
      : 'with minSize 1, Ceph accepts writes to a single disk while the other replicas are down, and loses them if that disk fails'
  const safeSize = Math.max(3, size)
  const help = `${osds.length < 3 ? 'run OSDs on three nodes, then ' : ''}run "pveceph pool set POOL --size ${safeSize} --min_size 2" for each pool, and write  size: ${safeSize}  and  minSize: 2`
  return [warningFinding('ceph-single-replica', serviceLabPath('ceph', size === 1 ? 'size' : 'minSize'), message, help)]
}

/** Never suggests a minSize of 1, which keeps the data available at the risk of losing it (Proxmox VE's manual). */
function redundancyWarnings(settings: CephSettings): readonly Finding[] {
  const { monitors, osds, size, minSize } = settings
  const warn = (key: string, nodes: readonly string[], reason: string, help: string) => {
    const nodesText = nodes.length === 1 ? nodes[0] : nodes.length === 2 ? nodes.join(' or ') : 'any node with OSDs'
    const message = `Ceph stops all reads and writes if ${nodesText} fails, because ${reason}`
    return warningFinding('ceph-needs-every-node', serviceLabPath('ceph', key), message, help)
  }
  const findings: Finding[] = []
  if (minimumCephMonitors(settings) === monitors.length) {
    const reason = inflect(monitors, 'it has only one monitor', 'a quorum needs both monitors')
    findings.push(
      warn('monitors', monitors, reason, 'run monitors on three nodes ("pveceph mon create"), and list them'),
    )
  }
  const raiseSize = `raise the size of the pools ("pveceph pool set POOL --size ${Math.max(3, size + 1)}"), and set it here`
  if (osds.length <= minSize) {
    const reason = `the pools need ${minSize} ${minSize === 1 ? 'replica' : 'replicas'} and no other node has OSDs`
    const addNodes = `run OSDs on at least ${Math.max(3, minSize + 1)} nodes, and list them`
    findings.push(warn('osds', osds, reason, size === minSize ? `${addNodes}; then ${raiseSize}` : addNodes))
  } else if (minimumCephOsdNodes(settings) === osds.length) {
    findings.push(warn(size === 3 ? 'minSize' : 'size', osds, `size and minSize are both ${size}`, raiseSize))
  }
  return findings
}
