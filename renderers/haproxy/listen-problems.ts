/** Checks that the HAProxy instances can listen on their addresses and ports, and that nothing else uses them. */
import {
  hostLabPath,
  virtualIps,
  serviceDefinition,
  serviceLabPath,
  runsProxmox,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import { describePortConflict } from '../shared/network/ports.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { selectHostsInOrder } from '../shared/service-members.ts'
import {
  haproxyMetricsPort,
  haproxyListenSockets,
  formatSocketAddress,
  allListenEntries,
  httpValidatedNames,
  listenAddressKey,
  challengePort,
  type ListenDefinition,
} from './settings.ts'
import type { HaproxyService } from './schema.ts'

export function checkListeners(report: Reporter, lab: Lab, service: HaproxyService): void {
  const listeners = allListeners(report, service)
  const instances = selectHostsInOrder(lab, service.hosts)
  for (const { at, listen } of listeners) checkListenAddress(at, lab, instances, listen)
  for (const { atPort, listen } of listeners) checkReservedPort(atPort, lab, instances, listen.port)
  for (const [index, listener] of listeners.entries())
    checkDuplicate(lab, instances, listener, listeners.slice(0, index))
  checkChallengePort(report, lab, service)
}

export function findHaproxyPortConflicts(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<HaproxyService>(lab, 'haproxy')
  if (service === null) return []
  const hosts = selectHostsInOrder(lab, service.hosts).map(({ name }) => name)
  return collectFindings(serviceLabPath('haproxy'), (report) => {
    for (const { listen, atPort } of allListeners(report, service)) {
      const { network, address = 'own', port } = listen
      const usesOwnAddress = (other: string | null) => address === 'own' && other === network
      const message = describePortConflict(lab, { service: 'haproxy', hosts, protocol: 'tcp', port, usesOwnAddress })
      if (message !== null)
        atPort.acceptableError('port-in-use', message, 'use another port, or run HAProxy on other hosts')
    }
  })
}

interface Listener {
  readonly listen: ListenDefinition
  /** The frontend's name in quotes, or "the metrics endpoint". */
  readonly label: string
  readonly at: Reporter
  readonly atPort: Reporter
}

function allListeners(report: Reporter, { frontends, metrics }: HaproxyService): readonly Listener[] {
  const listeners: Listener[] = []
  for (const [name, frontend] of Object.entries(frontends))
    for (const [index, listen] of frontend.listen.entries()) {
      const at = report.at('frontends', name, 'listen', index)
      listeners.push({ listen, label: `"${name}"`, at, atPort: at.at('port') })
    }
  if (metrics === undefined) return listeners
  const at = report.at('metrics')
  const atPort = metrics.port === undefined ? at : at.at('port')
  return [...listeners, { listen: { port: haproxyMetricsPort, ...metrics }, label: 'the metrics endpoint', at, atPort }]
}

function checkListenAddress(report: Reporter, lab: Lab, instances: readonly Host[], listen: ListenDefinition): void {
  const { network: name, address = 'own' } = listen
  const network = lab.networks[name]
  if (network === undefined) return report.add([unknownNetworkError(lab, name, report.at('network').location)])
  const atAddress = report.at('address')
  if (address !== 'own' && address !== 'router' && network.virtual?.[address] === undefined) {
    const help = formatDidYouMean(address, ['own', 'router', ...Object.keys(network.virtual ?? {})], 'address')
    return atAddress.error('unknown-virtual-address', `network "${name}" has no virtual IP "${address}"`, help)
  }
  if (address === 'router' && virtualIps(network, address).length === 0) {
    const help = `add "router:" with a free address to "${name}" in networks.yaml, or listen on the hosts' own addresses`
    return atAddress.error('no-virtual-address', `network "${name}" has no virtual router address to listen on`, help)
  }
  const guest = instances.find(({ kind }) => kind === 'guest')
  if (address === 'router' && guest !== undefined) {
    const message = `${guest.name} is a guest, and the virtual router of "${name}" runs only on nodes`
    const help = 'run HAProxy on nodes, or give it its own virtual IP under "virtual:" in networks.yaml'
    return atAddress.error('router-elsewhere', message, help)
  }
  for (const host of instances) {
    if ((host.addresses[name]?.addresses ?? []).length > 0) continue
    const message = `${host.name} runs HAProxy for clients in "${name}" but has no address in that network`
    const help = `give ${host.name} an address in "${name}"`
    report
      .about(hostLabPath(host, 'addresses'))
      .missingAddress(host.name, name)
      .keyError('instance-without-address', message, help)
  }
}

/** Reports a port that another daemon binds on all addresses of the host, because HAProxy could not start there. */
function checkReservedPort(report: Reporter, { management }: Lab, instances: readonly Host[], port: number): void {
  const isSsh = [management.port, ...(management.otherPorts ?? [])].includes(port)
  const owner = isSsh ? 'sshd, which quorate connects to,' : proxmoxPorts[port]
  const host = isSsh ? 'every host' : instances.find(runsProxmox)?.name
  if (owner === undefined || host === undefined) return
  const message = `${owner} already listens on port ${port} on all addresses of ${host}`
  report.error('port-in-use', message, 'use another port, or run HAProxy on other hosts')
}

/** From "Ports used by Proxmox VE" in the Proxmox VE administration guide. */
const proxmoxPorts: Readonly<Record<number, string>> = { 111: 'rpcbind', 3128: 'spiceproxy', 8006: 'pveproxy' }

/**
 * HAProxy sets SO_REUSEPORT, so two listeners on the same address and port each get part of the traffic, and `haproxy
 * -c` does not report it.
 */
function checkDuplicate(lab: Lab, instances: readonly Host[], listener: Listener, earlier: readonly Listener[]): void {
  for (const host of instances) {
    const sockets = ({ listen }: Listener) => haproxyListenSockets(lab, host, listen).map(formatSocketAddress)
    for (const socket of sockets(listener)) {
      const other = earlier.find((each) => sockets(each).includes(socket))
      if (other === undefined) continue
      const message = `${other.label} already listens on ${socket}, so connections would be split between the two`
      const help = 'use another port, or use one frontend that routes to several backends'
      return listener.atPort.error('port-taken', message, help)
    }
  }
}

/** Reports frontends that occupy the challenge's port, but cannot answer plain HTTP there. */
function checkChallengePort(report: Reporter, lab: Lab, service: HaproxyService): void {
  const entriesWithChallenge = allListenEntries(service).filter((entry) => httpValidatedNames(lab, entry).length > 0)
  for (const [name, { mode, listen }] of Object.entries(service.frontends))
    for (const [index, entry] of listen.entries()) {
      const blocked = entriesWithChallenge.find((other) => listenAddressKey(other) === listenAddressKey(entry))
      const servesPlainHttp = mode !== 'tcp' && entry.certificate === undefined
      if (blocked === undefined || entry.port !== challengePort || servesPlainHttp) continue
      const message = `the certificate "${blocked.certificate}" needs port ${challengePort} for its HTTP challenge, but "${name}" uses ${mode === 'tcp' ? 'tcp mode' : 'TLS'} there`
      const help = `use http mode without a certificate on port ${challengePort}, or add "dns:" to the certificate in services/acme.yaml`
      report.at('frontends', name, 'listen', index, 'port').error('challenge-port-taken', message, help)
    }
}
