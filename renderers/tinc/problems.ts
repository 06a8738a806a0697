/** Finds unknown networks, networks that no VPN carries, duplicate ports and unknown tinc options. */
import { serviceDefinition, serviceLabPath, listNodes, type Finding, type Lab } from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { unknownHostError } from '../shared/unknown-name.ts'
import { findUnconfiguredVpnNetworks, checkVpnUnderlay, checkVpnNetwork } from '../shared/network/vpn-problems.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { setDifference } from '../shared/model/lab-effect.ts'
import { tincReroutingOptionsHelpText, type TincNetworkDefinition } from './settings.ts'
import { tincHostVariables, handWrittenTincVariables, reservedTincVariables, tincConfVariables } from './variables.ts'
import type { TincService } from './schema.ts'

export function validateTincService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<TincService>(lab, 'tinc')
  if (service === null) return findUnconfiguredVpnNetworks(lab, 'tinc', [])
  const vpns = Object.entries(service.networks).map(([name, definition]) => ({ ...definition, name }))
  return collectFindings(serviceLabPath('tinc', 'networks'), (report) => {
    checkVpnUnderlay(report.about(serviceLabPath('tinc', 'over')), lab, 'tinc', service.over)
    for (const { name, over } of vpns)
      if (over !== undefined) checkVpnUnderlay(report.at(name, 'over'), lab, 'tinc', over)
    for (const vpn of vpns) {
      checkVpnNetwork(report.at(vpn.name), lab, { service: 'tinc', name: vpn.name, over: vpn.over ?? service.over })
      checkPortConflict(report.at(vpn.name), vpn, vpns)
      for (const check of [checkOptions, checkMode, checkNodes, checkPortInHostFiles, checkDetours, checkKeyHosts])
        check(report.at(vpn.name), vpn, lab)
    }
    report.add(findUnconfiguredVpnNetworks(lab, 'tinc', Object.keys(service.networks)))
  })
}

type NamedVpn = TincNetworkDefinition & { readonly name: string }

function checkPortConflict(report: Reporter, { name, port }: NamedVpn, vpns: readonly NamedVpn[]): void {
  const owner = vpns.find((vpn) => vpn.port === port)?.name
  if (owner === name) return
  const taken = new Set(vpns.map((vpn) => vpn.port))
  let free = 655
  while (taken.has(free)) free++
  report.at('port').error('port-taken', `"${owner}" already uses port ${port}`, `use a free port, for example ${free}`)
}

function checkOptions(report: Reporter, { name, port, additions, options = {} }: NamedVpn, lab: Lab): void {
  const required: Record<string, string> = { Interface: lab.networks[name]?.interface ?? name, Port: String(port) }
  const known = [...tincConfVariables, ...Object.keys(reservedTincVariables)]
  for (const [option, value] of Object.entries(options)) {
    const isCustomOnly = additions === false && handWrittenTincVariables.includes(option)
    if (isCustomOnly && (required[option] ?? String(value)) === String(value)) continue
    const entry = report.at('options', option)
    if (Object.hasOwn(reservedTincVariables, option)) {
      const message = `"${option}" cannot be set, because ${reservedTincVariables[option]}`
      entry.keyError('tinc-option-reserved', message, 'remove it')
    } else if (!known.includes(option)) {
      const message = `"${option}" is not a tinc.conf variable, so tinc would silently ignore it`
      entry.keyError('unknown-tinc-option', message, formatDidYouMean(option, known, 'variable'))
    }
  }
}

function checkMode(report: Reporter, { name, mode }: NamedVpn, lab: Lab): void {
  const bridge = lab.networks[name]?.bridge ?? null
  if (mode !== 'router' || bridge === null) return
  const message = `the VPN "${name}" is in router mode, so traffic on the bridge ${bridge} would not reach it`
  report.at('mode').error('bridged-router', message, 'set "mode: switch", or remove the bridge from networks.yaml')
}

function checkNodes(report: Reporter, { name, nodes = {} }: NamedVpn, lab: Lab): void {
  const members = listNodes(lab, name).map((node) => node.name)
  for (const [host, { options = [] }] of Object.entries(nodes)) {
    const entry = report.at('nodes', host)
    if (lab.hosts[host]?.kind === 'guest') reportGuest(entry, name, host)
    else if (members.includes(host)) checkHostFileLines(entry, options)
    else report.add([unknownHostError(members, host, entry.location)])
  }
}

/** Rejects the lines that tinc would ignore. */
function checkHostFileLines(report: Reporter, lines: readonly string[]): void {
  for (const [index, line] of lines.entries()) {
    const [variable = ''] = line.split(' ')
    if (tincHostVariables.includes(variable)) continue
    const message = `"${variable}" is not a variable that you can set for a file in hosts/`
    const help = formatDidYouMean(variable, tincHostVariables, 'variable')
    report.at('options', index).error('unknown-tinc-option', message, help)
  }
}

/** Warns about hosts that listen on a different port than their hosts file announces. */
function checkPortInHostFiles(report: Reporter, { name, port, additions, options, nodes }: NamedVpn, lab: Lab): void {
  if (additions !== false || port === 655 || options?.['Port'] === undefined) return
  for (const node of listNodes(lab, name)) {
    if (nodes?.[node.name]?.options?.includes(`Port = ${port}`)) continue
    const message = `${node.name} listens on port ${port} in the VPN "${name}", but its file in hosts/ does not list that port, so peers cannot connect to it`
    const help = 'remove "Port" from "options", so that quorate writes the port to hosts/'
    report.at('options', 'Port').warning('port-untold', message, help)
  }
}

/** Warns if rerouting ("detours") is enabled but cannot work. */
function checkDetours(report: Reporter, { name, detours, additions }: NamedVpn, lab: Lab): void {
  if (detours !== true) return
  if (additions === false) {
    const message = `"detours" has no effect in the VPN "${name}", because with "additions: false" tinc.conf gets only the settings under "options"`
    const help = `remove "detours", and set  ${tincReroutingOptionsHelpText}  under "options"`
    report.at('detours').warning('detours-unsaid', message, help)
  } else if (listNodes(lab, name).length <= 2) {
    const message = `the VPN "${name}" has no third node to reroute through if a link fails`
    const help = 'remove "detours"; with two nodes it only makes the connection time out sooner'
    report.at('detours').warning('no-detour', message, help)
  }
}

/** Rejects on-host keys for nodes that are not in the VPN. */
function checkKeyHosts(report: Reporter, { name, keys = {} }: NamedVpn, lab: Lab): void {
  if (keys === 'on-host') return
  const members = listNodes(lab, name).map((node) => node.name)
  for (const host of setDifference(Object.keys(keys), members)) {
    const entry = report.at('keys', host)
    const message = `"${host}" is not a node with an address in the VPN "${name}"`
    if (lab.hosts[host]?.kind === 'guest') reportGuest(entry, name, host)
    else entry.keyError('key-of-nobody', message, formatDidYouMean(host, members, `node in "${name}"`))
  }
}

/** Because of this rule, a deployment never has to generate a key on a guest that does not exist yet. */
function reportGuest(report: Reporter, name: string, guest: string): void {
  const help = `remove ${guest} here, and give it an address in "${name}" in guests/${guest}.yaml; it then reaches the VPN through its node's bridge`
  report.keyError('vpn-on-a-guest', `${guest} is a guest, and tinc runs on nodes only`, help)
}
