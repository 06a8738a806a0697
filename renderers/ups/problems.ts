/** Finds a UPS that the nodes cannot ask, and a shutdown on battery that would come too late or cost the quorum. */
import {
  listNodes,
  selectHosts,
  serviceLabPath,
  warningFinding,
  defaultDebianRelease,
  runsProxmox,
  serviceDefinition,
  type Finding,
  type Lab,
  type Host,
} from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { firstIpInNetwork } from '../shared/network/attachments.ts'
import { unknownHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import { sumBy } from '../shared/collections.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { listCorosyncNetworks } from '../shared/network/corosync-links.ts'
import {
  listUpsClients,
  upsDefinition,
  upsNetwork,
  listFedNames,
  parseUpsSeconds,
  upsShutdownSeconds,
  shutdownAfterSeconds,
  minDefaultSeconds,
} from './settings.ts'
import type { UpsService } from './schema.ts'

export function validateUpsService(lab: Lab): readonly Finding[] {
  const service = upsDefinition(lab)
  if (service === null) return []
  const feedErrors = collectFindings(serviceLabPath('ups', 'feeds'), (report) => checkFeeds(report, lab, service))
  if (feedErrors.length > 0) return feedErrors
  return collectFindings(serviceLabPath('ups'), (report) => {
    if (service.server !== undefined) {
      checkServer(report, lab, service, service.server.address)
    } else if (service.host !== undefined) {
      checkHost(report, lab, service, service.host)
      checkOptions(report.at('options'), service)
    } else {
      const help = `write "host: ${listFedNames(lab)[0]}" if that node has the cable to the UPS, or name an existing NUT server under "server"`
      report.error('ups-without-source', 'neither "host" nor "server" is set', help)
    }
    checkQuorum(report.at('feeds'), lab)
  })
}

function checkFeeds(report: Reporter, lab: Lab, { feeds }: UpsService): void {
  const unknown = unknownHostErrors(lab, feeds, report.location)
  if (unknown.length > 0) return report.add(unknown)
  for (const [index, name] of feeds.entries()) {
    if (selectHosts(lab, [name]).some(({ kind }) => kind === 'node')) continue
    const help = 'list nodes, as in "feeds: [nodes]"; each node shuts down its guests'
    report.at(index).error('ups-feeds-guest', `"${name}" is not a node or a group of nodes`, help)
  }
}

function checkServer(report: Reporter, lab: Lab, service: UpsService, address: string): void {
  const unusedKeys = ['host', 'driver', 'port', 'options', 'network'].filter((key) => key in service)
  for (const key of unusedKeys) {
    const message = `"${key}" is for a UPS on a node, but "server" is set`
    report.at(key).keyError('ups-host-and-server', message, `remove "${key}" or "server"`)
  }
  const owner = Object.values(lab.hosts).find((host) =>
    Object.values(host.addresses).some(({ addresses }) => addresses.some(({ ip }) => ip === address)),
  )
  if (unusedKeys.length > 0 || owner === undefined) return
  const reason =
    owner.guest === null
      ? `the node ${owner.name}, on which quorate configures NUT itself`
      : `the guest ${owner.name}, which is shut down before the nodes and starts after them`
  const help = `connect the UPS to a node, and replace "server" with "host: ${owner.guest?.node ?? owner.name}"`
  report.at('server', 'address').error('ups-server-in-lab', `${address} is ${reason}`, help)
}

function checkHost(report: Reporter, lab: Lab, service: UpsService, name: string): void {
  const atHost = report.at('host')
  if (!Object.hasOwn(lab.hosts, name)) {
    const nodes = listNodes(lab).map((node) => node.name)
    return atHost.error('unknown-host', `there is no node "${name}"`, formatDidYouMean(name, nodes, 'node'))
  }
  const { guest } = lab.hosts[name]!
  if (guest !== null) {
    const message = `${name} is a guest, so it is shut down before the nodes and cannot switch the UPS off`
    return atHost.error('ups-host-is-guest', message, `connect the UPS to a node, and write "host: ${guest.node}"`)
  }
  checkNetwork(service.network === undefined ? atHost : report.at('network'), lab, service, name)
  if (listFedNames(lab).includes(name)) return
  const message = `the UPS does not feed ${name}, so a power failure stops the NUT server before it can warn the other nodes`
  atHost.warning('ups-host-not-fed', message, `plug ${name} into the UPS, and add it to "feeds"`)
}

function checkNetwork(report: Reporter, lab: Lab, service: UpsService, host: string): void {
  const network = upsNetwork(lab, service)
  const isKnown = Object.hasOwn(lab.networks, network)
  if (!isKnown && service.network !== undefined) report.add([unknownNetworkError(lab, network, report.location)])
  const clients = listUpsClients(lab, service)
  if (!isKnown || clients.length === 0) return
  const nodes = [lab.hosts[host]!, ...clients]
  const listMissing = (name: string) => nodes.filter((node) => firstIpInNetwork(node, name) === null)
  const missing = listMissing(network).map(({ name }) => name)
  if (missing.length === 0) return
  const shared = Object.keys(lab.networks).find((name) => listMissing(name).length === 0)
  const help =
    shared === undefined ? `give ${missing.join(', ')} an IPv4 address in that network` : `write "network: ${shared}"`
  const message = `the nodes reach ${host} in the network "${network}", which has no IPv4 address for ${missing.join(', ')}`
  report.error('ups-not-in-network', message, help)
}

function checkOptions(report: Reporter, { options = {} }: UpsService): void {
  for (const name of Object.keys(options)) {
    if (/^(?:driver|port)$/i.test(name)) {
      const help = `remove it from "options", and set "${name.toLowerCase()}" next to "host"`
      report.at(name).keyError('ups-option-reserved', `"${name}" has a key of its own`, help)
    } else if (/password|community/i.test(name)) {
      const help = 'remove it; if the driver needs a password, run NUT on a machine outside the lab and use "server"'
      report.at(name).keyError('ups-option-is-secret', `"${name}" would put a password into git`, help)
    }
  }
}

interface CorosyncVotes {
  readonly votes?: Readonly<Record<string, number>>
  readonly twoNode?: boolean
  readonly device?: { readonly algorithm?: string; readonly votes?: number }
}

/** Proxmox VE 8 cannot disarm HA (pve-ha-manager 5.1.3 added that), so the watchdog resets a node without quorum. */
function checkQuorum(report: Reporter, lab: Lab): void {
  const corosync = serviceDefinition<CorosyncVotes>(lab, 'corosync')
  const networks = listCorosyncNetworks(lab)
  const hasLink = (node: Host) => networks.some((network) => Object.hasOwn(node.addresses, network))
  const cluster = listNodes(lab).filter(corosync === null ? runsProxmox : hasLink)
  const poweredNodes = listFedNames(lab)
  const others = cluster.filter(({ name }) => !poweredNodes.includes(name))
  if (others.length === cluster.length || hasQuorum(others, cluster, corosync)) return
  if (!others.some((node) => runsProxmox8(lab, node))) return
  const names = others.map(({ name }) => name).join(', ')
  const message = `the shutdown on battery leaves ${names} without quorum, and on Proxmox VE 8 the watchdog then resets a node that runs HA guests`
  report.warning('ups-breaks-quorum', message, `add ${names} to "feeds", so that the whole cluster is shut down`)
}

function runsProxmox8(lab: Lab, node: Host): boolean {
  const version = serviceDefinition<{ readonly version?: number }>(lab, 'proxmox')?.version
  return runsProxmox(node) && (version === undefined ? (node.debian ?? defaultDebianRelease) === 12 : version === 8)
}

function hasQuorum(running: readonly Host[], cluster: readonly Host[], corosync: CorosyncVotes | null): boolean {
  if (corosync?.twoNode === true) return true
  const countVotes = (nodes: readonly Host[]) => sumBy(nodes, ({ name }) => corosync?.votes?.[name] ?? 1)
  const total = countVotes(cluster)
  const { algorithm, votes } = corosync?.device ?? { votes: 0 }
  const device = votes ?? (algorithm === 'lms' ? total - 1 : 1)
  return 2 * (countVotes(running) + device) > total + device
}

export function findBatteryTimeProblems(lab: Lab): readonly Finding[] {
  const service = upsDefinition(lab)
  if (service === null) return []
  const battery = parseUpsSeconds(service.batteryTime)
  const shutdown = upsShutdownSeconds(lab)
  const delay = shutdownAfterSeconds(lab, service)
  if (delay + shutdown <= battery) return []
  const message = `the shutdown starts after ${formatSeconds(delay)} on battery and can take ${formatSeconds(shutdown)}, but the battery lasts ${service.batteryTime}`
  if (shutdown + minDefaultSeconds <= battery) {
    const help = `write "shutdownAfter: ${Math.floor((battery - shutdown) / 60)}m" or less, or remove "shutdownAfter"`
    return [warningFinding('ups-shutdown-too-late', serviceLabPath('ups', 'shutdownAfter'), message, help)]
  }
  const help = `shorten the guests' shutdown timeouts, or use a larger battery and write "batteryTime: ${Math.ceil((delay + shutdown) / 60)}m" or more`
  return [warningFinding('ups-battery-too-small', serviceLabPath('ups', 'batteryTime'), message, help)]
}

function formatSeconds(seconds: number): string {
  const parts = [`${Math.floor(seconds / 60)}m`, `${seconds % 60}s`]
  return parts.filter((part) => part !== '0m' && part !== '0s').join(' ')
}
