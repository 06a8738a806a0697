/** Validates services/ceph.yaml, and warns about a cluster that one failure would stop. */
import {
  hostLabPath,
  selectHosts,
  serviceDefinition,
  serviceLabPath,
  listNodes,
  type Finding,
  type Lab,
  type Host,
} from '../renderer.ts'
import type { CephSettings } from '../shared/model/ceph-settings.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { requiredHostErrors, unknownNetworkError, listHostAndTagNames } from '../shared/unknown-name.ts'
import { inflect, pluralize } from '../shared/words.ts'
import { listPhysicalPorts } from '../shared/network/node-links.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { listCorosyncLinks } from '../shared/network/corosync-links.ts'
import {
  resolveCephClient,
  minimumCephMonitors,
  minimumCephOsdNodes,
  cephDaemonKeys,
  listCephMembers,
  resolveCephSettings,
} from './cluster.ts'
import type { CephService } from './schema.ts'

export function validateCephService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<CephService>(lab, 'ceph')
  if (service === null) return []
  const settings = resolveCephSettings(lab, service)
  const root = serviceLabPath('ceph')
  const nameErrors = collectFindings(root, (report) => checkNames(report, lab, service))
  const errors = collectFindings(root, (report) => {
    report.add(nameErrors)
    if (nameErrors.length === 0) checkAddresses(report, lab, settings)
    checkSizes(report.at(service.minSize === undefined ? 'size' : 'minSize'), settings)
    checkClients(report.at('clients'), lab, service)
  })
  if (errors.length > 0) return errors
  return collectFindings(root, (report) => {
    checkSingleReplica(report, settings)
    checkRedundancy(report, settings)
    const members = listCephMembers(lab, settings)
    const osdNodes = members.filter(({ name }) => settings.osds.includes(name))
    checkSharedLink(report.at('network'), lab, settings.network, members)
    checkSharedLink(report.at('clusterNetwork'), lab, settings.clusterNetwork, osdNodes)
  })
}

function checkNames(report: Reporter, lab: Lab, service: CephService): void {
  for (const key of ['network', 'clusterNetwork'] as const) {
    const name = service[key]
    if (name === undefined || Object.hasOwn(lab.networks, name)) continue
    report.add([unknownNetworkError(lab, name, report.at(key).location)])
  }
  for (const key of cephDaemonKeys) {
    const entries = service[key] ?? []
    report.add(requiredHostErrors(lab, entries, report.at(key).location))
    for (const [index, entry] of entries.entries()) {
      const guest = selectHosts(lab, [entry]).find(({ kind }) => kind === 'guest')
      if (guest === undefined) continue
      const message = `${guest.name} is a guest, but only nodes can be listed under "${key}"`
      const help = 'list nodes, "nodes", or a tag that only nodes have. Guests that use Ceph belong under "clients"'
      report.at(key, index).error('ceph-daemon-on-guest', message, help)
    }
  }
}

function checkAddresses(report: Reporter, lab: Lab, settings: CephSettings): void {
  const { network, clusterNetwork, osds } = settings
  for (const node of listCephMembers(lab, settings))
    for (const name of osds.includes(node.name) ? [network, clusterNetwork] : [network]) {
      if (name === undefined || (node.addresses[name]?.addresses.length ?? 0) > 0) continue
      const message = `${node.name} runs Ceph but has no address in "${name}", Ceph's ${name === network ? 'public' : 'cluster'} network`
      const help = `give ${node.name} an address in "${name}", or remove the node from services/ceph.yaml`
      report.about(hostLabPath(node, 'addresses')).keyError('member-without-address', message, help)
    }
}

function checkSizes(report: Reporter, { size, minSize }: CephSettings): void {
  if (minSize <= size) return
  const message = `minSize (${minSize}) is larger than size (${size})`
  report.error('ceph-min-size-above-size', message, 'use the values that "ceph osd pool ls detail" shows')
}

function checkClients(report: Reporter, lab: Lab, { network, clients = [] }: CephService): void {
  for (const [index, entry] of clients.entries()) {
    const sources = resolveCephClient(lab, network, entry)
    if (sources === null) {
      const names = [...Object.keys(lab.networks), ...listHostAndTagNames(lab)]
      const message = `"${entry}" is not a host, a tag, a network, an IP address or a subnet`
      report.at(index).error('unknown-client', message, formatDidYouMean(entry, names, 'host'))
      continue
    }
    const unknown = sources.findIndex(({ from }) => from.length === 0)
    if (unknown === -1) continue
    const message = `${selectHosts(lab, [entry])[unknown]?.name ?? entry} has no known address that the firewall could allow`
    const help = 'give it a static or reserved address, or list its subnet'
    report.at(index).error('client-without-address', message, help)
  }
}

function checkSingleReplica(report: Reporter, { size, minSize, osds }: CephSettings): void {
  if (minSize > 1) return
  const message =
    size === 1
      ? 'with size 1 and minSize 1, Ceph has a single replica, so one failed disk loses data'
      : 'with minSize 1, Ceph accepts writes to a single disk while the other replicas are down, and loses them if that disk fails'
  const safeSize = Math.max(3, size)
  const help = `${osds.length < 3 ? 'run OSDs on three nodes, then ' : ''}run "pveceph pool set POOL --size ${safeSize} --min_size 2" for each pool, and write  size: ${safeSize}  and  minSize: 2`
  report.at(size === 1 ? 'size' : 'minSize').warning('ceph-single-replica', message, help)
}

/** Never suggests a minSize of 1, which keeps the data available at the risk of losing it (Proxmox VE's manual). */
function checkRedundancy(report: Reporter, settings: CephSettings): void {
  const { monitors, osds, size, minSize } = settings
  const warn = (key: string, nodes: readonly string[], reason: string, help: string) => {
    const nodesText = nodes.length === 1 ? nodes[0] : nodes.length === 2 ? nodes.join(' or ') : 'any node with OSDs'
    const message = `Ceph stops all reads and writes if ${nodesText} fails, because ${reason}`
    report.at(key).warning('ceph-needs-every-node', message, help)
  }
  if (minimumCephMonitors(settings) === monitors.length) {
    const reason = inflect(monitors, 'it has only one monitor', 'a quorum needs both monitors')
    warn('monitors', monitors, reason, 'run monitors on three nodes ("pveceph mon create"), and list them')
  }
  const raiseSize = `raise the size of the pools ("pveceph pool set POOL --size ${Math.max(3, size + 1)}"), and set it here`
  if (osds.length <= minSize) {
    const reason = `the pools need ${pluralize(minSize, 'replica')} and no other node has OSDs`
    const addNodes = `run OSDs on at least ${Math.max(3, minSize + 1)} nodes, and list them`
    warn('osds', osds, reason, size === minSize ? `${addNodes}; then ${raiseSize}` : addNodes)
  } else if (minimumCephOsdNodes(settings) === osds.length) {
    warn(size === 3 ? 'minSize' : 'size', osds, `size and minSize are both ${size}`, raiseSize)
  }
}

/** Warns if Ceph and corosync use the same NIC, because Ceph's recovery traffic can cost corosync its quorum. */
function checkSharedLink(report: Reporter, lab: Lab, network: string | undefined, nodes: readonly Host[]): void {
  if (network === undefined || listNodes(lab).length < 2) return
  const links = listCorosyncLinks(lab)
  const findSharedPort = (link: string) => {
    for (const node of nodes) {
      const cephPorts = listPhysicalPorts(lab, node, network)
      const port = listPhysicalPorts(lab, node, link).find((name) => cephPorts.includes(name))
      if (port !== undefined) return `${port} on ${node.name}`
    }
    return null
  }
  // corosync uses the link with the highest priority, and among those the one with the lowest number.
  const active = links.toSorted((a, b) => b.priority - a.priority || a.number - b.number)[0]?.network
  const shared = active === undefined ? null : findSharedPort(active)
  if (shared === null) return
  const what =
    active === network
      ? `Ceph shares the network "${network}" with corosync`
      : `Ceph's network "${network}" shares ${shared} with corosync's link "${active}"`
  const otherLink = links.find((link) => findSharedPort(link.network) === null)?.network
  const help =
    otherLink === undefined
      ? 'give corosync a link on a NIC that Ceph does not use, with the highest priority (services/corosync.yaml)'
      : `use "${active}" only as a fallback, with a lower priority than "${otherLink}", or move that link to a NIC that Ceph does not use`
  const message = `${what}, so Ceph's recovery traffic can delay corosync until nodes lose quorum`
  report.warning('ceph-shares-corosync-link', message, help)
}
