/** Checks that the HAProxy instances can listen on their addresses and ports, and that nothing else uses them. */
import {
  hostLabPath,
  errorFinding,
  keyErrorFinding,
  virtualIps,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Host,
  type Lab,
  type LabPath,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import { haproxyMetricsPort, type HaproxyListenDefinition } from './definition.ts'
import { haproxyHosts, haproxyListenSockets, formatSocketAddress } from './settings.ts'
import type { HaproxyService } from './schema.ts'
import { describePortConflict } from '../shared/daemon-ports.ts'

export function validateHaproxyListenAddresses(lab: Lab, service: HaproxyService): readonly Finding[] {
  const listeners = allListeners(service)
  const instances = haproxyHosts(lab, service)
  return [
    ...listeners.flatMap((listener) => checkListenAddress(lab, instances, listener)),
    ...listeners.flatMap((listener) => checkReservedPort(lab, instances, listener) ?? []),
    ...listeners.flatMap((listener, index) =>
      checkDuplicateListener(lab, instances, listener, listeners.slice(0, index)),
    ),
  ]
}

export function findHaproxyPortConflicts(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<HaproxyService>(lab, 'haproxy')
  if (service === null) return []
  const hosts = haproxyHosts(lab, service).map(({ name }) => name)
  return allListeners(service).flatMap(({ listen: { network, address = 'own', port }, port: at }) => {
    const usesOwnAddress = (other: string | null) => address === 'own' && other === network
    const message = describePortConflict(lab, { service: 'haproxy', hosts, protocol: 'tcp', port, usesOwnAddress })
    return message === null
      ? []
      : [warningFinding('port-in-use', at, message, 'use another port, or run HAProxy on other hosts')]
  })
}

interface Listener {
  readonly listen: HaproxyListenDefinition
  /** The frontend's name in quotes, or "the metrics". */
  readonly label: string
  readonly at: LabPath
  readonly port: LabPath
}

function allListeners({ frontends, metrics }: HaproxyService): readonly Listener[] {
  const listeners = Object.entries(frontends).flatMap(([name, { listen }]) =>
    listen.map((entry, index) => {
      const path = ['frontends', name, 'listen', index]
      return {
        listen: entry,
        label: `"${name}"`,
        at: serviceLabPath('haproxy', ...path),
        port: serviceLabPath('haproxy', ...path, 'port'),
      }
    }),
  )
  if (metrics === undefined) return listeners
  const at = serviceLabPath('haproxy', 'metrics')
  const port = metrics.port === undefined ? at : serviceLabPath('haproxy', 'metrics', 'port')
  return [...listeners, { listen: { port: haproxyMetricsPort, ...metrics }, label: 'the metrics endpoint', at, port }]
}

function checkListenAddress(lab: Lab, instances: readonly Host[], { listen, at }: Listener): readonly Finding[] {
  const network = lab.networks[listen.network]
  if (network === undefined) return [unknownNetworkError(lab, listen.network, { ...at, path: [...at.path, 'network'] })]
  const { address = 'own' } = listen
  const location = { ...at, path: [...at.path, 'address'] }
  if (address !== 'own' && address !== 'router' && network.virtual?.[address] === undefined) {
    const knownNames = ['own', 'router', ...Object.keys(network.virtual ?? {})]
    const help = formatDidYouMeanHelp(address, knownNames, 'address')
    const message = `network "${network.name}" has no virtual IP "${address}"`
    return [errorFinding('unknown-virtual-address', location, message, help)]
  }
  if (address === 'router' && virtualIps(network, address).length === 0) {
    const message = `network "${network.name}" has no virtual router address to listen on`
    const help = `add "router:" with a free address to "${network.name}" in networks.yaml, or listen on the hosts' own addresses`
    return [errorFinding('no-virtual-address', location, message, help)]
  }
  const guest = address === 'router' ? instances.find(({ kind }) => kind === 'guest') : undefined
  if (guest !== undefined) {
    const message = `${guest.name} is a guest, and the virtual router of "${network.name}" runs only on nodes`
    const help = 'run HAProxy on nodes, or give it its own virtual IP under "virtual:" in networks.yaml'
    return [errorFinding('router-elsewhere', location, message, help)]
  }
  return instances
    .filter((host) => (host.addresses[network.name]?.addresses ?? []).length === 0)
    .map((host) => {
      const message = `${host.name} runs HAProxy for clients in "${network.name}" but has no address in that network`
      const help = `give ${host.name} an address in "${network.name}"`
      return keyErrorFinding('instance-without-address', hostLabPath(host, 'addresses'), message, help)
    })
}

/** Reports a port that another daemon binds on all addresses of the host, because HAProxy could not start there. */
function checkReservedPort(lab: Lab, instances: readonly Host[], { listen, port }: Listener): Finding | null {
  const { management } = lab
  const ssh = [management.port, ...(management.otherPorts ?? [])]
  const host = instances.find(({ kind, platform }) => kind === 'node' && platform === 'proxmox')
  const proxmox = host === undefined ? undefined : proxmoxPorts[listen.port]
  const owner = ssh.includes(listen.port) ? 'sshd, which quorate connects to,' : proxmox
  if (owner === undefined) return null
  const hostLabel = ssh.includes(listen.port) ? 'every host' : (host?.name ?? '')
  const message = `${owner} already listens on port ${listen.port} on all addresses of ${hostLabel}`
  return errorFinding('port-in-use', port, message, 'use another port, or run HAProxy on other hosts')
}

/** From "Ports used by Proxmox VE" in the Proxmox VE administration guide. */
const proxmoxPorts: Readonly<Record<number, string>> = { 111: 'rpcbind', 3128: 'spiceproxy', 8006: 'pveproxy' }

/**
 * HAProxy sets SO_REUSEPORT, so two listeners on the same address and port each get part of the traffic, and `haproxy
 * -c` does not report it.
 */
function checkDuplicateListener(
  lab: Lab,
  instances: readonly Host[],
  listener: Listener,
  earlier: readonly Listener[],
): readonly Finding[] {
  for (const host of instances) {
    for (const text of haproxyListenSockets(lab, host, listener.listen).map(formatSocketAddress)) {
      const other = earlier.find(({ listen }) =>
        haproxyListenSockets(lab, host, listen).some((socket) => formatSocketAddress(socket) === text),
      )
      if (other === undefined) continue
      const message = `${other.label} already listens on ${text}, so connections would be split between the two`
      return [
        errorFinding(
          'port-taken',
          listener.port,
          message,
          'use another port, or use one frontend that routes to several backends',
        ),
      ]
    }
  }
  return []
}
