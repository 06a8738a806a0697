/** Parses a host's NAT rules, from iptables and from nftables, and finds the ports that they publish. Pure. */
import { parseIpOrSubnet, type PortRange } from './ranges.ts'

/** What a connection must match. An absent field matches everything, and so does a match that is not understood. */
export interface NatConditions {
  readonly protocol?: string
  readonly ports?: readonly PortRange[]
  readonly destination?: string
  readonly source?: string
  readonly comment?: string
}

export interface NatRule extends NatConditions {
  readonly chain: string
  readonly jump?: string
  /** Set for DNAT. The address is null if the rule chooses among several. */
  readonly target?: string | null
}

/** A DNAT rule, with the conditions of all rules that lead to it from the prerouting hook. */
export interface NatRedirect extends NatConditions {
  readonly target: string | null
}

/** Kubernetes matches the port in one chain, and translates the address some chains later. */
export function followNatRules(rules: readonly NatRule[], entries: readonly string[]): readonly NatRedirect[] {
  const byChain = Map.groupBy(rules, ({ chain }) => chain)
  const redirects: NatRedirect[] = []
  const follow = (path: readonly string[], outer: NatConditions): void => {
    for (const { chain: _chain, jump, target, ...own } of byChain.get(path.at(-1)!) ?? []) {
      const conditions = combineConditions(outer, own)
      if (conditions === null) continue
      if (target !== undefined) redirects.push({ ...conditions, target })
      else if (jump !== undefined && !path.includes(jump)) follow([...path, jump], conditions)
    }
  }
  for (const entry of entries) follow([entry], {})
  return redirects
}

/** Returns null if no connection matches both. */
function combineConditions(outer: NatConditions, inner: NatConditions): NatConditions | null {
  if (outer.protocol !== undefined && (inner.protocol ?? outer.protocol) !== outer.protocol) return null
  const combined = { ...outer, ...inner, comment: `${outer.comment ?? ''} ${inner.comment ?? ''}` }
  if (outer.ports === undefined || inner.ports === undefined) return combined

  const ports: PortRange[] = []
  for (const [first, last] of outer.ports)
    for (const [from, to] of inner.ports)
      if (from <= last && first <= to) ports.push([Math.max(first, from), Math.min(last, to)])
  return ports.length === 0 ? null : { ...combined, ports }
}

/** Parses the output of `iptables-save -t nat` or `ip6tables-save -t nat`. */
export function parseIptablesRedirects(output: string): readonly NatRedirect[] {
  const lines = output.split('\n').filter((line) => line.startsWith('-A '))
  return followNatRules(lines.map(parseIptablesRule), ['PREROUTING'])
}

function parseIptablesRule(line: string): NatRule {
  const words: readonly string[] = line.match(/"(?:[^"\\]|\\.)*"|\S+/g) ?? []
  const option = (...names: readonly string[]): string | undefined => {
    const index = words.findIndex((word, at) => names.includes(word) && words[at - 1] !== '!')
    return index === -1 ? undefined : words[index + 1]
  }

  const protocol = option('-p')
  const ports = option('--dport', '--dports')?.split(',').map(parseIptablesPorts)
  const destination = option('-d')
  const source = option('-s')
  const jump = option('-j', '-g') ?? ''
  return {
    chain: option('-A') ?? '',
    comment: option('--comment') ?? '',
    ...(protocol !== undefined && { protocol }),
    ...(ports !== undefined && { ports }),
    ...(destination !== undefined && { destination }),
    ...(source !== undefined && { source }),
    ...(jump === 'DNAT' ? { target: parseTargetAddress(option('--to-destination') ?? '') } : { jump }),
  }
}

function parseIptablesPorts(text: string): PortRange {
  const [first = 0, last = first] = text.split(':').map(Number)
  return [first, last]
}

/** Accepts "172.17.0.2:80", "[fd00::2]:80", and an address alone. */
function parseTargetAddress(text: string): string | null {
  const address = /^\[(.*)\]/.exec(text)?.[1] ?? (text.includes('.') ? text.replace(/:.*/, '') : text)
  return parseIpOrSubnet(address) === null ? null : address
}
