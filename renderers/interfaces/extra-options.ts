/** The option lines from "options" and "vlanAware", both for generated interfaces and for additional ones. */
import { selectServiceHosts, serviceDefinition, type Lab } from '../renderer.ts'
import type { InterfacesService } from './schema.ts'

export type ExtraIfupdownOptions = NonNullable<InterfacesService['options']>[string]

/** Returns a node's lines from "options" and "vlanAware", keyed by interface, or null if it has none. */
export function extraIfupdownOptionsForNode(lab: Lab, host: string): ExtraIfupdownOptions | null {
  const service = serviceDefinition<InterfacesService>(lab, 'interfaces')
  const options = service?.options?.[host] ?? null
  const aware = service?.vlanAware?.filter((bridge) => canBeVlanAware(lab, host, bridge)) ?? []
  if (aware.length === 0) return options
  const lines = aware.map((bridge) => [bridge, mergeOptionLines(vlanAwareLines, options?.[bridge])] as const)
  return { ...options, ...Object.fromEntries(lines) }
}

/**
 * Whether "vlanAware" applies to this bridge of a node. If other nodes have an untagged network on it, it applies only
 * to those. Such labs are deployed already, and switching the mode of a bridge breaks its VLANs until a reboot.
 */
export function canBeVlanAware(lab: Lab, host: string, bridge: string): boolean {
  const { hosts = [], options } = serviceDefinition<InterfacesService>(lab, 'interfaces') ?? {}
  const isGenerated = (name: string) => listPhysicalBridges(lab, name).includes(bridge)
  if (isGenerated(host)) return true
  const isDefined = options?.[host]?.[bridge]?.some((line) => optionKey(line) === 'bridge-ports') === true
  return isDefined && !selectServiceHosts(lab, hosts).some(({ name, kind }) => kind === 'node' && isGenerated(name))
}

/** Returns the bridges that are generated for a node's untagged physical networks. */
function listPhysicalBridges({ hosts, networks }: Lab, host: string): readonly string[] {
  return Object.keys(hosts[host]?.addresses ?? {}).flatMap((name) => {
    const network = networks[name]
    return network?.carrier === 'physical' && network.vlan === undefined ? (network.bridge ?? []) : []
  })
}

/** Merges generated and user-supplied lines. User-supplied lines replace all generated lines with the same key. */
export function mergeOptionLines(lines: readonly string[], extra: readonly string[] = []): readonly string[] {
  const keys = new Set(extra.map(optionKey))
  // A user-supplied address does not replace the generated ones, because an interface can have several addresses.
  keys.delete('address')
  return [...lines.filter((line) => !keys.has(optionKey(line))), ...extra]
}

export function optionKey(line: string): string {
  return line.split(' ')[0]?.replaceAll('_', '-') ?? ''
}

/** What the Proxmox VE web interface writes for "VLAN aware". */
export const vlanAwareLines: readonly string[] = ['bridge-vlan-aware yes', 'bridge-vids 2-4094']

export function isVlanAware(lines: readonly string[] = []): boolean {
  return lines.some((line) => /^bridge[-_]vlan[-_]aware (?:yes|on|1)$/.test(line))
}
