import {
  errorFinding,
  keyErrorFinding,
  listNodes,
  selectHosts,
  serviceLabPath,
  unknownHostNames,
  warningFinding,
  type Finding,
  type Lab,
  type LabPath,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import { listFedNodes, listUpsClients, upsDefinition, upsNetwork } from './definition.ts'
import { findMisreadDriverOptions } from './driver-options.ts'
import { findQuorumProblems } from './quorum-problems.ts'
import type { UpsService } from './schema.ts'

const at = (...path: readonly (string | number)[]): LabPath => serviceLabPath('ups', ...path)

export function validateUpsService(lab: Lab): readonly Finding[] {
  const service = upsDefinition(lab)
  if (service === null) return []
  const feedErrors = findFeedErrors(lab, service)
  if (feedErrors.length > 0) return feedErrors
  return [...findSourceProblems(lab, service), ...findQuorumProblems(lab)]
}

function findFeedErrors(lab: Lab, { feeds }: UpsService): readonly Finding[] {
  if (unknownHostNames(lab, feeds).length > 0) return errorsForUnknownHostsInList(lab, feeds, at('feeds'))
  return feeds.flatMap((name, index) => {
    if (selectHosts(lab, [name]).some(({ kind }) => kind === 'node')) return []
    const help = 'list nodes, as in "feeds: [nodes]"; each node shuts down its guests'
    return [errorFinding('ups-feeds-guest', at('feeds', index), `"${name}" is not a node or a group of nodes`, help)]
  })
}

function findSourceProblems(lab: Lab, service: UpsService): readonly Finding[] {
  if (service.server !== undefined) return findServerProblems(lab, service, service.server.address)
  if (service.host !== undefined)
    return [
      ...findHostProblems(lab, service, service.host),
      ...findOptionErrors(service),
      ...findMisreadDriverOptions(service.options ?? {}),
    ]
  const help = `write "host: ${listFedNodes(lab)[0]?.name}" if that node has the cable to the UPS, or name an existing NUT server under "server"`
  return [errorFinding('ups-without-source', at(), 'neither "host" nor "server" is set', help)]
}

function findServerProblems(lab: Lab, service: UpsService, address: string): readonly Finding[] {
  const unusedKeys = (['host', 'driver', 'port', 'options', 'network'] as const).filter((key) => key in service)
  if (unusedKeys.length > 0) {
    return unusedKeys.map((key) =>
      keyErrorFinding(
        'ups-host-and-server',
        at(key),
        `"${key}" is for a UPS on a node, but "server" is set`,
        `remove "${key}" or "server"`,
      ),
    )
  }
  const owner = Object.values(lab.hosts).find((host) =>
    Object.values(host.addresses).some(({ addresses }) => addresses.some(({ ip }) => ip === address)),
  )
  if (owner === undefined) return []
  const reason =
    owner.guest === null
      ? `the node ${owner.name}, on which quorate configures NUT itself`
      : `the guest ${owner.name}, which is shut down before the nodes and starts after them`
  const help = `connect the UPS to a node, and replace "server" with "host: ${owner.guest?.node ?? owner.name}"`
  return [errorFinding('ups-server-in-lab', at('server', 'address'), `${address} is ${reason}`, help)]
}

function findHostProblems(lab: Lab, service: UpsService, name: string): readonly Finding[] {
  if (!Object.hasOwn(lab.hosts, name)) {
    const nodes = listNodes(lab).map((node) => node.name)
    return [
      errorFinding('unknown-host', at('host'), `there is no node "${name}"`, formatDidYouMeanHelp(name, nodes, 'node')),
    ]
  }
  const { guest } = lab.hosts[name]!
  if (guest !== null) {
    const message = `${name} is a guest, so it is shut down before the nodes and cannot switch the UPS off`
    return [
      errorFinding(
        'ups-host-is-guest',
        at('host'),
        message,
        `connect the UPS to a node, and write "host: ${guest.node}"`,
      ),
    ]
  }
  const networkErrors = findNetworkErrors(lab, service, name)
  if (listFedNodes(lab).some((node) => node.name === name)) return networkErrors
  const message = `the UPS does not feed ${name}, so a power failure stops the NUT server before it can warn the other nodes`
  const help = `plug ${name} into the UPS, and add it to "feeds"`
  return [...networkErrors, warningFinding('ups-host-not-fed', at('host'), message, help)]
}

function findNetworkErrors(lab: Lab, service: UpsService, host: string): readonly Finding[] {
  const network = upsNetwork(lab, service)
  if (!Object.hasOwn(lab.networks, network))
    return service.network === undefined ? [] : [unknownNetworkError(lab, network, at('network'))]
  const clients = listUpsClients(lab, service)
  if (clients.length === 0) return []
  const nodes = [lab.hosts[host]!, ...clients]
  const listMissing = (name: string) => nodes.filter((node) => firstHostAddressInNetwork(node, name) === null)
  const missing = listMissing(network).map(({ name }) => name)
  if (missing.length === 0) return []
  const shared = Object.keys(lab.networks).find((name) => listMissing(name).length === 0)
  const help =
    shared === undefined ? `give ${missing.join(', ')} an IPv4 address in that network` : `write "network: ${shared}"`
  const message = `the nodes reach ${host} in the network "${network}", which has no IPv4 address for ${missing.join(', ')}`
  return [errorFinding('ups-not-in-network', at(service.network === undefined ? 'host' : 'network'), message, help)]
}

function findOptionErrors({ options = {} }: UpsService): readonly Finding[] {
  return Object.keys(options).flatMap((name) => {
    if (/^(?:driver|port)$/i.test(name)) {
      const help = `remove it from "options", and set "${name.toLowerCase()}" next to "host"`
      return [keyErrorFinding('ups-option-reserved', at('options', name), `"${name}" has a key of its own`, help)]
    }
    if (!/password|community/i.test(name)) return []
    const help = 'remove it; if the driver needs a password, run NUT on a machine outside the lab and use "server"'
    return [
      keyErrorFinding('ups-option-is-secret', at('options', name), `"${name}" would put a password into git`, help),
    ]
  })
}
