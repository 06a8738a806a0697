/** Parses and checks the ports under "tcp" and "udp" in a lab's rules. */
import type { PortOrRange, Traffic } from '../../renderer.ts'
import type { Reporter } from '../model/findings.ts'

export type PortLists = { readonly [Protocol in 'tcp' | 'udp']?: readonly (number | string)[] }

export type PortTraffic = Extract<Traffic, { ports: unknown }>

export function parsePortLists(definition: PortLists): readonly PortTraffic[] {
  return (['tcp', 'udp'] as const)
    .map((protocol) => ({ protocol, ports: (definition[protocol] ?? []).map(parsePortOrRange) }))
    .filter(({ ports }) => ports.length > 0)
}

/** Parses a port or a port range, for example 443 or "8000-8010". */
export function parsePortOrRange(definition: number | string): PortOrRange {
  if (typeof definition === 'number') return definition
  const [first = 0, last = first] = definition.split('-').map(Number)
  return [first, last]
}

export function portBounds(port: PortOrRange): readonly [first: number, last: number] {
  return typeof port === 'number' ? [port, port] : port
}

export function checkPortRanges(report: Reporter, definition: PortLists): void {
  for (const protocol of ['tcp', 'udp'] as const)
    for (const [index, entry] of (definition[protocol] ?? []).entries()) {
      const ports = parsePortOrRange(entry)
      if (typeof ports === 'number' || (ports[0] < ports[1] && ports[1] <= 65_535)) continue
      const help = 'write FIRST-LAST, with both ports between 1 and 65535'
      report.at(protocol, index).error('not-a-range', `${entry} is not a valid port range`, help)
    }
}
