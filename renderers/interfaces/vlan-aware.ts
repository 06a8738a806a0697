/** The option lines that "vlanAware" stands for, in both directions. */
import type { Json } from '../renderer.ts'
import type { InterfacesService } from './schema.ts'

type OptionsByNode = NonNullable<InterfacesService['options']>

/** What the Proxmox VE web interface writes for "VLAN aware". */
export const vlanAwareLines: readonly string[] = ['bridge-vlan-aware yes', 'bridge-vids 2-4094']

export function isVlanAware(lines: readonly string[] = []): boolean {
  return lines.some((line) => /^bridge[-_]vlan[-_]aware (?:yes|on|1)$/.test(line))
}

/** Returns the keys of an imported service. Each of `bridges` that has those lines on every node moves to "vlanAware". */
export function extractVlanAwareBridges(
  options: OptionsByNode,
  bridges: readonly string[],
): Readonly<Record<string, Json>> {
  const hasLines = (bridge: string) => (node: OptionsByNode[string]) =>
    vlanAwareLines.every((line) => node[bridge]?.includes(line) === true)
  const vlanAware = bridges.filter((bridge) => Object.values(options).every(hasLines(bridge)))
  const remaining = Object.entries(options).flatMap(([node, byInterface]) => {
    const entries = Object.entries(byInterface).flatMap(([name, lines]) => {
      if (!vlanAware.includes(name)) return [[name, lines] as const]
      const others = lines.filter((line) => !vlanAwareLines.includes(line))
      return others.length === 0 ? [] : [[name, others] as const]
    })
    return entries.length === 0 ? [] : [[node, Object.fromEntries(entries)] as const]
  })
  return {
    ...(vlanAware.length > 0 && { vlanAware }),
    ...(remaining.length > 0 && { options: Object.fromEntries(remaining) }),
  }
}
