import {
  doubt,
  mistake,
  mistakenKey,
  serviceOf,
  servicePlace,
  type Finding,
  type Lab,
  type Place,
} from '../renderer.ts'
import { remedyForName } from '../shared/nearest.ts'
import { unknownHost } from '../shared/unknown-name.ts'
import { carrierProblems, uncarried, wayProblems } from '../shared/network/vpn-problems.ts'
import { detoursByHand, nodesOf, type TincNetwork } from './settings.ts'
import { hostVariables, ownVariables, reserved, variables } from './variables.ts'
import type { TincService } from './schema.ts'

/** Networks that are not there or nobody carries, ports used twice, options that tinc does not know. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<TincService>(lab, 'tinc')
  if (service === null) return uncarried(lab, 'tinc', [])
  const networks = Object.entries(service.networks)
  return [
    ...ways(lab, service),
    ...networks.flatMap(([name, network]) => [
      ...carrierProblems(lab, 'tinc', name, network.over ?? service.over),
      ...ports(service, name),
      ...options(lab, name, network),
      ...nodeProblems(lab, name, network),
      ...(network.additions === false ? untold(lab, name, network) : []),
      ...detours(lab, name, network),
      ...keys(lab, name, network),
    ]),
    ...uncarried(lab, 'tinc', Object.keys(service.networks)),
  ]
}

/** The networks that VPNs run over, each where it is written. */
function ways(lab: Lab, service: TincService): readonly Finding[] {
  const own = Object.entries(service.networks).map(([name, { over }]) => ({
    over,
    at: servicePlace('tinc', 'networks', name, 'over'),
  }))
  return [{ over: service.over, at: servicePlace('tinc', 'over') }, ...own].flatMap(({ over, at }) =>
    over === undefined ? [] : wayProblems(lab, 'tinc', over, at),
  )
}

function ports(service: TincService, name: string): readonly Finding[] {
  const all = Object.keys(service.networks)
  const port = service.networks[name]?.port
  const other = all.slice(0, all.indexOf(name)).find((one) => service.networks[one]?.port === port)
  if (other === undefined) return []
  const taken = new Set(all.map((one) => service.networks[one]?.port))
  let free = 655
  while (taken.has(free)) free++
  const at = servicePlace('tinc', 'networks', name, 'port')
  return [mistake('port-taken', at, `"${other}" already has port ${port}`, `take a free one, for example ${free}`)]
}

/** Hosts that listen elsewhere than where others look for them. */
function untold(lab: Lab, name: string, { port, options: all = {}, nodes = {} }: TincNetwork): readonly Finding[] {
  if (port === 655 || all['Port'] === undefined) return []
  return nodesOf(lab, name)
    .filter((node) => !nodes[node.name]?.options?.includes(`Port = ${port}`))
    .map((node) => {
      const message = `${node.name} listens at port ${port} in the VPN "${name}", and its file in hosts/ does not say so: nobody can connect to it`
      const help = 'take "Port" out of the options: then the lab writes it into hosts/'
      return doubt('port-untold', servicePlace('tinc', 'networks', name, 'options', 'Port'), message, help)
    })
}

/** A bridge needs a switch; and lines for hosts/ that tinc would take no notice of, or for nodes that are not in the VPN. */
function nodeProblems(lab: Lab, name: string, { mode, nodes = {} }: TincNetwork): readonly Finding[] {
  const known = nodesOf(lab, name).map((node) => node.name)
  const bridge = lab.networks[name]?.bridge
  const isBridged = mode === 'router' && bridge !== undefined && bridge !== null
  const message = `the VPN "${name}" is a router, and nothing on the bridge ${bridge} would reach it`
  const help = 'let it be a switch, or take the bridge out in networks.yaml'
  return [
    ...(isBridged ? [mistake('bridged-router', servicePlace('tinc', 'networks', name, 'mode'), message, help)] : []),
    ...Object.entries(nodes).flatMap(([node, { options: lines = [] }]) => {
      const at = servicePlace('tinc', 'networks', name, 'nodes', node)
      if (lab.hosts[node]?.kind === 'guest') return [vpnOnGuest(name, node, at)]
      if (!known.includes(node)) return [unknownHost(known, node, at)]
      return lines.flatMap((line, index) => {
        const [variable = ''] = line.split(' ')
        if (hostVariables.includes(variable)) return []
        const place = { ...at, path: [...at.path, 'options', index] }
        const what = `"${variable}" is no variable that a file in hosts/ can have from here`
        return [mistake('unknown-tinc-option', place, what, remedyForName(variable, hostVariables, 'variable'))]
      })
    }),
  ]
}

/** Asked for where there are none, or where tinc.conf would not say so. */
function detours(
  lab: Lab,
  name: string,
  { detours: asked = false, additions = true }: TincNetwork,
): readonly Finding[] {
  if (!asked) return []
  const at = servicePlace('tinc', 'networks', name, 'detours')
  if (!additions) {
    const message = `"detours" does nothing in the VPN "${name}", whose tinc.conf has only what stands under "options" (additions: false)`
    const help = `remove it, and set  ${detoursByHand}  there`
    return [doubt('detours-unsaid', at, message, help)]
  }
  if (nodesOf(lab, name).length > 2) return []
  const message = `the VPN "${name}" has no third node by way of which packets could go round a broken line`
  return [doubt('no-detour', at, message, 'remove it: two nodes lose each other sooner with it')]
}

function options(lab: Lab, name: string, network: TincNetwork): readonly Finding[] {
  const known: Readonly<Record<string, string>> = {
    Interface: lab.networks[name]?.interface ?? name,
    Port: String(network.port),
  }
  return Object.entries(network.options ?? {}).flatMap(([option, value]) => {
    const at = servicePlace('tinc', 'networks', name, 'options', option)
    const isOwn = network.additions === false && ownVariables.includes(option)
    if (isOwn && (known[option] ?? String(value)) === String(value)) return []
    const why = Object.hasOwn(reserved, option) ? reserved[option] : undefined
    if (why !== undefined)
      return [mistakenKey('tinc-option-reserved', at, `"${option}" cannot be set: ${why}`, 'remove it')]
    if (variables.includes(option)) return []
    const help = remedyForName(option, [...variables, ...Object.keys(reserved)], 'variable')
    return [
      mistakenKey(
        'unknown-tinc-option',
        at,
        `"${option}" is not a variable of tinc.conf; tinc would ignore it silently`,
        help,
      ),
    ]
  })
}

/** Nodes that are to make a key for a VPN that they are not in. */
function keys(lab: Lab, name: string, { keys: asked = {} }: TincNetwork): readonly Finding[] {
  const known = nodesOf(lab, name).map((node) => node.name)
  const named = asked === 'on-host' ? [] : Object.keys(asked)
  return named
    .filter((host) => !known.includes(host))
    .map((host) => {
      const at = servicePlace('tinc', 'networks', name, 'keys', host)
      if (lab.hosts[host]?.kind === 'guest') return vpnOnGuest(name, host, at)
      const help = remedyForName(host, known, `node in "${name}"`)
      return mistakenKey('key-of-nobody', at, `"${host}" is not a node with an address in the VPN "${name}"`, help)
    })
}

/** So no key is ever made on a guest that a deployment has still to make. */
function vpnOnGuest(name: string, guest: string, at: Place): Finding {
  const message = `${guest} is a guest, and tinc runs on nodes only`
  const help = `remove it here; with an address in "${name}" in guests/${guest}.yaml it is in the VPN, by the bridge of its node`
  return mistakenKey('vpn-on-a-guest', at, message, help)
}
