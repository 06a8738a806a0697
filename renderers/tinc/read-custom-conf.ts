/** Converts a manually configured VPN into lab settings with "additions: false" that render equivalent files. */
import type { Json, Lab } from '../renderer.ts'
import { tincVariableValues, parseTincVariables } from '../shared/formats/parse-tinc-conf.ts'
import { unique } from '../shared/collections.ts'
import { hostNameToTincName } from './name.ts'
import type { TincVpnFoundOnHost } from './running-vpns.ts'
import { allowedTincHostFileVariables, extraHandWrittenTincVariables, allowedTincConfVariables } from './variables.ts'

/**
 * Whether tinc.conf is hand-written on every host. A generated file always sets Broadcast, KeyExpire and MaxTimeout
 * (tinc.conf.njk, settings.ts).
 */
export function isHandWrittenTincVpn(vpns: readonly TincVpnFoundOnHost[]): boolean {
  return vpns.every(({ conf }) =>
    ['Broadcast', 'KeyExpire', 'MaxTimeout'].some((name) => tincVariableValues(conf, name).length === 0),
  )
}

/** `over` is the underlying network, whose addresses the nodes use to reach each other. */
export function importHandWrittenTincNetwork(
  vpns: readonly TincVpnFoundOnHost[],
  over: string,
  lab: Lab,
): Readonly<Record<string, Json>> {
  const mode = tincVariableValues(vpns[0]?.conf ?? [], 'Mode')[0]?.toLowerCase() ?? 'router'
  const nodes = vpns.map((vpn) => [vpn.host, customNodeSettings(vpn, vpns, mode, over, lab)] as const)
  return { ...(mode === 'router' ? { mode } : {}), additions: false, nodes: Object.fromEntries(nodes) }
}

/** Returns the tinc.conf variables that belong under "options" in the lab, with their values. */
export function extractTincConfOptions(name: string, { conf }: TincVpnFoundOnHost): Readonly<Record<string, string>> {
  const found = [...allowedTincConfVariables, ...extraHandWrittenTincVariables].flatMap((option) => {
    const [value] = tincVariableValues(conf, option)
    // An interface name that differs from the VPN's name belongs in the lab's network definition instead.
    return value === undefined || (option === 'Interface' && value !== name) ? [] : [[option, value] as const]
  })
  return Object.fromEntries(found)
}

function customNodeSettings(
  vpn: TincVpnFoundOnHost,
  vpns: readonly TincVpnFoundOnHost[],
  mode: string,
  over: string,
  lab: Lab,
): Json {
  const connect = unique(tincVariableValues(vpn.conf, 'ConnectTo')).filter((name) => name !== vpn.name)
  const host = lab.hosts[vpn.host]
  const ips = (network: string) => (host?.addresses[network]?.addresses ?? []).map(({ ip }) => ip)
  const vpnWithHostFile = [vpn, ...vpns].find(({ peers }) => peers[vpn.name] !== undefined)
  const hostFileVariables = parseTincVariables(vpnWithHostFile?.peers[vpn.name] ?? '')
  const isSame = (left: readonly string[], right: readonly string[]) =>
    JSON.stringify(left.toSorted()) === JSON.stringify(right.toSorted())
  const subnets = tincVariableValues(hostFileVariables, 'Subnet').map((subnet) => subnet.replace(/\/(?:32|128)$/, ''))
  const generated = [
    // quorate writes the port to every hosts file, unless tinc.conf sets it.
    ...(tincVariableValues(vpn.conf, 'Port').length === 0 ? ['Port'] : []),
    ...(isSame(tincVariableValues(hostFileVariables, 'Address'), ips(over)) ? ['Address'] : []),
    ...(mode === 'router' && isSame(subnets, ips(vpn.network)) ? ['Subnet'] : []),
  ]
  const options = hostFileVariables.flatMap((variable) => {
    const name = allowedTincHostFileVariables.find(
      (candidate) => candidate.toLowerCase() === variable.name.toLowerCase(),
    )
    return name === undefined || generated.includes(name) ? [] : [`${name} = ${variable.value}`]
  })
  return {
    ...(vpn.name === hostNameToTincName(vpn.host) ? {} : { name: vpn.name }),
    connect,
    ...(options.length === 0 ? {} : { options: unique(options) }),
  }
}
