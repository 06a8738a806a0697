/** A VPN that somebody set up by hand → what a lab says of it without additions of quorate's, so that its files say the same. */
import type { Json, Lab } from '../renderer.ts'
import { valuesOf, variablesIn } from '../shared/formats/tinc-conf.ts'
import { tincName } from './name.ts'
import type { RunningVpn } from './running.ts'
import { hostVariables, ownVariables, variables } from './variables.ts'

/** Whether none of its files is quorate's, which has these in each (tinc.conf.njk, settings.ts). */
export function isByHand(vpns: readonly RunningVpn[]): boolean {
  return vpns.every(({ conf }) =>
    ['Broadcast', 'KeyExpire', 'MaxTimeout'].some((name) => valuesOf(conf, name).length === 0),
  )
}

/** `over`: the network by whose addresses the nodes know each other. */
export function ownNetwork(vpns: readonly RunningVpn[], over: string, lab: Lab): Readonly<Record<string, Json>> {
  const mode = valuesOf(vpns[0]?.conf ?? [], 'Mode')[0]?.toLowerCase() ?? 'router'
  const nodes = vpns.map((vpn) => [vpn.host, nodeOf(vpn, vpns, mode, over, lab)] as const)
  return { ...(mode === 'router' ? { mode } : {}), additions: false, nodes: Object.fromEntries(nodes) }
}

/** Variables of tinc.conf that the lab says under "options", and of each its value. */
export function ownOptions(name: string, { conf }: RunningVpn): Readonly<Record<string, string>> {
  const found = [...variables, ...ownVariables].flatMap((option) => {
    const [value] = valuesOf(conf, option)
    // Where it has another name than the VPN, the lab says so of the network.
    return value === undefined || (option === 'Interface' && value !== name) ? [] : [[option, value] as const]
  })
  return Object.fromEntries(found)
}

function nodeOf(vpn: RunningVpn, vpns: readonly RunningVpn[], mode: string, over: string, lab: Lab): Json {
  const connect = [...new Set(valuesOf(vpn.conf, 'ConnectTo'))].filter((name) => name !== vpn.name)
  const host = lab.hosts[vpn.host]
  const ips = (network: string) => (host?.addresses[network]?.addresses ?? []).map(({ ip }) => ip)
  const knowing = [vpn, ...vpns].find(({ peers }) => peers[vpn.name] !== undefined)
  const all = variablesIn(knowing?.peers[vpn.name] ?? '')
  const isSame = (some: readonly string[], others: readonly string[]) =>
    JSON.stringify(some.toSorted()) === JSON.stringify(others.toSorted())
  const subnets = valuesOf(all, 'Subnet').map((subnet) => subnet.replace(/\/(?:32|128)$/, ''))
  const usual = [
    // The lab says it of all, unless tinc.conf does.
    ...(valuesOf(vpn.conf, 'Port').length === 0 ? ['Port'] : []),
    ...(isSame(valuesOf(all, 'Address'), ips(over)) ? ['Address'] : []),
    ...(mode === 'router' && isSame(subnets, ips(vpn.network)) ? ['Subnet'] : []),
  ]
  const options = all.flatMap((variable) => {
    const name = hostVariables.find((known) => known.toLowerCase() === variable.name.toLowerCase())
    return name === undefined || usual.includes(name) ? [] : [`${name} = ${variable.value}`]
  })
  return {
    ...(vpn.name === tincName(vpn.host) ? {} : { name: vpn.name }),
    connect,
    ...(options.length === 0 ? {} : { options: [...new Set(options)] }),
  }
}
