/** Finds backend servers that have no usable address, are listed twice, or point back at HAProxy itself. */
import { hostLabPath, errorFinding, keyErrorFinding, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import { unknownHostError, unknownNetworkError } from '../shared/unknown-name.ts'
import type { HaproxyBackendDefinition, HaproxyServerDefinition } from './definition.ts'
import { haproxyHosts, haproxyBackendServerIp, haproxyListenSockets, formatSocketAddress } from './settings.ts'
import type { HaproxyService } from './schema.ts'

export function validateHaproxyBackendServers(lab: Lab, service: HaproxyService): readonly Finding[] {
  const frontendSockets = haproxyHosts(lab, service).flatMap((host) =>
    Object.values(service.frontends).flatMap(({ listen }) =>
      listen.flatMap((definition) => haproxyListenSockets(lab, host, definition).map(formatSocketAddress)),
    ),
  )
  return Object.entries(service.backends).flatMap(([name, backend]) => {
    if (lab.networks[backend.network] === undefined)
      return [unknownNetworkError(lab, backend.network, serviceLabPath('haproxy', 'backends', name, 'network'))]
    const entries = Object.entries(backend.servers)
    return entries.flatMap(([server, definition], index) => {
      const addressProblem = checkServerAddress(lab, name, backend, server, definition)
      if (addressProblem !== null) return [addressProblem]
      return checkDuplicateServer(lab, name, backend, entries.slice(0, index + 1), frontendSockets)
    })
  })
}

/** Returns the reason why the server has no usable address, or null if it has one. */
function checkServerAddress(
  lab: Lab,
  name: string,
  backend: HaproxyBackendDefinition,
  server: string,
  definition: HaproxyServerDefinition,
): Finding | null {
  const at = serviceLabPath('haproxy', 'backends', name, 'servers', server)
  const host = lab.hosts[server]
  if (definition.address !== undefined) {
    const location = { ...at, path: [...at.path, 'address'] }
    if (host !== undefined) {
      const message = `${server} is a host in the lab, so its address is already defined`
      return keyErrorFinding('server-is-a-host', location, message, 'remove "address:", or choose another name')
    }
    const subnets = lab.networks[backend.network]?.subnets ?? []
    if (
      isIpAddress(definition.address) &&
      (subnets.length === 0 || findContainingSubnet(definition.address, subnets) !== null)
    )
      return null
    const message = `${definition.address} is not an address in network "${backend.network}" (${subnets.join(', ')})`
    return errorFinding(
      'server-outside-network',
      location,
      message,
      "use the server's address in that network, or choose another network",
    )
  }
  if (host === undefined) return unknownServer(lab, server, at)
  if (haproxyBackendServerIp(lab, backend, server, definition) !== null) return null
  const message = `${server} is a backend server in "${backend.network}" but has no address in that network`
  const help = `give ${server} an address in "${backend.network}"`
  return keyErrorFinding('server-without-address', hostLabPath(host, 'addresses'), message, help)
}

function unknownServer(lab: Lab, server: string, at: Finding['at']): Finding {
  const finding = unknownHostError(Object.keys(lab.hosts), server, at)
  return { ...finding, help: `${finding.help} (for a server outside the lab, add "address:" instead)` }
}

/** Checks whether the last server in the list duplicates an earlier one or points at an HAProxy frontend. */
function checkDuplicateServer(
  lab: Lab,
  name: string,
  backend: HaproxyBackendDefinition,
  entries: readonly (readonly [string, HaproxyServerDefinition])[],
  frontendSockets: readonly string[],
): readonly Finding[] {
  const targets = entries.map(([server, definition]) =>
    formatSocketAddress({
      ip: haproxyBackendServerIp(lab, backend, server, definition) ?? '',
      port: definition.port ?? backend.port,
    }),
  )
  const [server = ''] = entries.at(-1) ?? []
  const target = targets.at(-1) ?? ''
  const at = serviceLabPath('haproxy', 'backends', name, 'servers', server)
  if (frontendSockets.includes(target)) {
    const message = `HAProxy itself listens on ${target}, so requests would loop`
    return [keyErrorFinding('server-is-haproxy', at, message, 'use the port of the backend server')]
  }
  const firstIndex = targets.indexOf(target)
  if (firstIndex === targets.length - 1) return []
  const message = `${target} is already listed as the server ${entries[firstIndex]?.[0]}`
  return [
    keyErrorFinding('server-twice', at, message, 'correct the address or port, or keep one entry and raise its weight'),
  ]
}
