/** tinc-up as running hosts have it: what it does with the VPN's interface. It is read, never run. */
import { prefixOfNetmask } from '../network/subnet.ts'

export interface Up {
  readonly addresses: readonly string[]
  readonly bridge: string | null
  readonly mtu: number | null
  /** Whether the interface is up afterwards. */
  readonly isUp: boolean
  /** Lines, from 1, that do something else. */
  readonly others: readonly number[]
}

/** `name`: of the interface, which some write in place of $INTERFACE. */
export function upIn(text: string, name?: string): Up {
  const up: Found = { addresses: [], bridge: null, mtu: null, isUp: false }
  const others: number[] = []
  for (const [index, whole] of text.split('\n').entries()) {
    const line = whole
      .trim()
      .replaceAll(/"?\$\{?INTERFACE\}?"?/g, '@')
      .replaceAll(/\s+/g, ' ')
      .split(' ')
      .map((word) => (word === name ? '@' : word))
      .join(' ')
    if (line === '' || line.startsWith('#')) continue
    if (!understood(line.replace(/^\/(?:usr\/)?s?bin\//, ''), up)) others.push(index + 1)
  }
  return { ...up, others }
}

interface Found {
  readonly addresses: string[]
  bridge: string | null
  mtu: number | null
  isUp: boolean
}

function understood(line: string, up: Found): boolean {
  const [, address] =
    /^ip(?: -[46])? a(?:ddr(?:ess)?)? (?:add|replace) (\S+)(?: (?:brd|broadcast) \S+)? dev @$/.exec(line) ?? []
  if (address !== undefined) return up.addresses.push(address) > 0
  const [, bridge] = /^brctl addif (\S+) @$/.exec(line) ?? []
  if (bridge !== undefined) {
    up.bridge = bridge
    return true
  }
  const [, ip, netmask = ''] = /^ifconfig @ (\S+) netmask (\S+)(?: up)?$/.exec(line) ?? []
  const prefix = prefixOfNetmask(netmask)
  if (ip !== undefined && prefix !== null) {
    up.isUp = true
    return up.addresses.push(`${ip}/${prefix}`) > 0
  }
  return isLink(line, up)
}

/** "ip link set" takes several settings at once. */
function isLink(line: string, up: Found): boolean {
  const [, settings] = /^(?:ip link set(?: dev)?|ifconfig) @ (.*)$/.exec(line) ?? []
  if (settings === undefined) return false
  const rest = settings
    .replace(/\bmtu (\d+)\b/, (_, mtu: string) => ((up.mtu = Number(mtu)), ''))
    .replace(/\bmaster (\S+)/, (_, bridge: string) => ((up.bridge = bridge), ''))
    .replace(/\b(up|down)\b/, (_, state: string) => ((up.isUp = state === 'up'), ''))
    .replaceAll(/\b(?:promisc(?: on)?|0\.0\.0\.0)\b/g, '')
  return rest.trim() === ''
}
