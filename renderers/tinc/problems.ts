import {
  warningFinding,
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
  type LabPath,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { unknownHostError } from '../shared/unknown-name.ts'
import {
  validateVpnNetwork,
  findUnconfiguredVpnNetworks,
  validateVpnUnderlayNetwork,
} from '../shared/network/vpn-problems.ts'
import { tincReroutingOptionsHelpText, listNodesInTincVpn, type TincNetworkDefinition } from './settings.ts'
import {
  allowedTincHostFileVariables,
  extraHandWrittenTincVariables,
  reservedTincVariables,
  allowedTincConfVariables,
} from './variables.ts'
import type { TincService } from './schema.ts'

/** Finds unknown networks, networks that no VPN carries, duplicate ports and unknown tinc options. */
export function validateTincService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<TincService>(lab, 'tinc')
  if (service === null) return findUnconfiguredVpnNetworks(lab, 'tinc', [])
  const networks = Object.entries(service.networks)
  return [
    ...checkUnderlays(lab, service),
    ...networks.flatMap(([name, network]) => [
      ...validateVpnNetwork(lab, 'tinc', name, network.over ?? service.over),
      ...checkPortConflict(service, name),
      ...checkOptions(lab, name, network),
      ...checkNodes(lab, name, network),
      ...(network.additions === false ? checkPortInHostFiles(lab, name, network) : []),
      ...checkDetours(lab, name, network),
      ...checkKeyHosts(lab, name, network),
    ]),
    ...findUnconfiguredVpnNetworks(lab, 'tinc', Object.keys(service.networks)),
  ]
}

/** Checks each underlying network ("over") at the location where it is set. */
function checkUnderlays(lab: Lab, service: TincService): readonly Finding[] {
  const perVpn = Object.entries(service.networks).map(([name, { over }]) => ({
    over,
    at: serviceLabPath('tinc', 'networks', name, 'over'),
  }))
  return [{ over: service.over, at: serviceLabPath('tinc', 'over') }, ...perVpn].flatMap(({ over, at }) =>
    over === undefined ? [] : validateVpnUnderlayNetwork(lab, 'tinc', over, at),
  )
}

function checkPortConflict(service: TincService, name: string): readonly Finding[] {
  const vpnNames = Object.keys(service.networks)
  const port = service.networks[name]?.port
  const other = vpnNames.slice(0, vpnNames.indexOf(name)).find((vpnName) => service.networks[vpnName]?.port === port)
  if (other === undefined) return []
  const taken = new Set(vpnNames.map((vpnName) => service.networks[vpnName]?.port))
  let free = 655
  while (taken.has(free)) free++
  const at = serviceLabPath('tinc', 'networks', name, 'port')
  return [
    errorFinding('port-taken', at, `"${other}" already uses port ${port}`, `use a free port, for example ${free}`),
  ]
}

/** Warns about hosts that listen on a different port than their hosts file announces. */
function checkPortInHostFiles(
  lab: Lab,
  name: string,
  { port, options: vpnOptions = {}, nodes = {} }: TincNetworkDefinition,
): readonly Finding[] {
  if (port === 655 || vpnOptions['Port'] === undefined) return []
  return listNodesInTincVpn(lab, name)
    .filter((node) => !nodes[node.name]?.options?.includes(`Port = ${port}`))
    .map((node) => {
      const message = `${node.name} listens on port ${port} in the VPN "${name}", but its file in hosts/ does not list that port, so peers cannot connect to it`
      const help = 'remove "Port" from "options", so that quorate writes the port to hosts/'
      return warningFinding('port-untold', serviceLabPath('tinc', 'networks', name, 'options', 'Port'), message, help)
    })
}

/**
 * Rejects a bridge in router mode, hosts file lines that tinc would ignore, and entries for nodes that are not in the
 * VPN.
 */
function checkNodes(lab: Lab, name: string, { mode, nodes = {} }: TincNetworkDefinition): readonly Finding[] {
  const nodeNames = listNodesInTincVpn(lab, name).map((node) => node.name)
  const bridge = lab.networks[name]?.bridge
  const isBridged = mode === 'router' && bridge !== undefined && bridge !== null
  const message = `the VPN "${name}" is in router mode, so traffic on the bridge ${bridge} would not reach it`
  const help = 'set "mode: switch", or remove the bridge from networks.yaml'
  return [
    ...(isBridged
      ? [errorFinding('bridged-router', serviceLabPath('tinc', 'networks', name, 'mode'), message, help)]
      : []),
    ...Object.entries(nodes).flatMap(([node, { options: lines = [] }]) => {
      const at = serviceLabPath('tinc', 'networks', name, 'nodes', node)
      if (lab.hosts[node]?.kind === 'guest') return [vpnOnGuestError(name, node, at)]
      if (!nodeNames.includes(node)) return [unknownHostError(nodeNames, node, at)]
      return lines.flatMap((line, index) => {
        const [variable = ''] = line.split(' ')
        if (allowedTincHostFileVariables.includes(variable)) return []
        const location = { ...at, path: [...at.path, 'options', index] }
        const description = `"${variable}" is not a variable that you can set for a file in hosts/`
        return [
          errorFinding(
            'unknown-tinc-option',
            location,
            description,
            formatDidYouMeanHelp(variable, allowedTincHostFileVariables, 'variable'),
          ),
        ]
      })
    }),
  ]
}

/**
 * Warns if rerouting ("detours") is enabled but cannot work, because there is no third node or because quorate would
 * not write the required settings to tinc.conf.
 */
function checkDetours(
  lab: Lab,
  name: string,
  { detours: isEnabled = false, additions = true }: TincNetworkDefinition,
): readonly Finding[] {
  if (!isEnabled) return []
  const at = serviceLabPath('tinc', 'networks', name, 'detours')
  if (!additions) {
    const message = `"detours" has no effect in the VPN "${name}", because with "additions: false" tinc.conf gets only the settings under "options"`
    const help = `remove "detours", and set  ${tincReroutingOptionsHelpText}  under "options"`
    return [warningFinding('detours-unsaid', at, message, help)]
  }
  if (listNodesInTincVpn(lab, name).length > 2) return []
  const message = `the VPN "${name}" has no third node to reroute through if a link fails`
  return [
    warningFinding(
      'no-detour',
      at,
      message,
      'remove "detours"; with two nodes it only makes the connection time out sooner',
    ),
  ]
}

function checkOptions(lab: Lab, name: string, network: TincNetworkDefinition): readonly Finding[] {
  const requiredValues: Readonly<Record<string, string>> = {
    Interface: lab.networks[name]?.interface ?? name,
    Port: String(network.port),
  }
  return Object.entries(network.options ?? {}).flatMap(([option, value]) => {
    const at = serviceLabPath('tinc', 'networks', name, 'options', option)
    const isCustomOnly = network.additions === false && extraHandWrittenTincVariables.includes(option)
    if (isCustomOnly && (requiredValues[option] ?? String(value)) === String(value)) return []
    const reason = Object.hasOwn(reservedTincVariables, option) ? reservedTincVariables[option] : undefined
    if (reason !== undefined)
      return [keyErrorFinding('tinc-option-reserved', at, `"${option}" cannot be set, because ${reason}`, 'remove it')]
    if (allowedTincConfVariables.includes(option)) return []
    const help = formatDidYouMeanHelp(
      option,
      [...allowedTincConfVariables, ...Object.keys(reservedTincVariables)],
      'variable',
    )
    return [
      keyErrorFinding(
        'unknown-tinc-option',
        at,
        `"${option}" is not a tinc.conf variable, so tinc would silently ignore it`,
        help,
      ),
    ]
  })
}

/** Rejects on-host keys for nodes that are not in the VPN. */
function checkKeyHosts(lab: Lab, name: string, { keys: keyHosts = {} }: TincNetworkDefinition): readonly Finding[] {
  const nodeNames = listNodesInTincVpn(lab, name).map((node) => node.name)
  const named = keyHosts === 'on-host' ? [] : Object.keys(keyHosts)
  return named
    .filter((host) => !nodeNames.includes(host))
    .map((host) => {
      const at = serviceLabPath('tinc', 'networks', name, 'keys', host)
      if (lab.hosts[host]?.kind === 'guest') return vpnOnGuestError(name, host, at)
      const help = formatDidYouMeanHelp(host, nodeNames, `node in "${name}"`)
      return keyErrorFinding('key-of-nobody', at, `"${host}" is not a node with an address in the VPN "${name}"`, help)
    })
}

/**
 * Rejects tinc on a guest. As a result, a deployment never has to generate a key on a guest that does not exist yet.
 */
function vpnOnGuestError(name: string, guest: string, at: LabPath): Finding {
  const message = `${guest} is a guest, and tinc runs on nodes only`
  const help = `remove ${guest} here, and give it an address in "${name}" in guests/${guest}.yaml; it then reaches the VPN through its node's bridge`
  return keyErrorFinding('vpn-on-a-guest', at, message, help)
}
