import {
  selectServiceHosts,
  isHostSelected,
  serviceDefinition,
  type Host,
  type Lab,
  type PerHost,
} from '../renderer.ts'
import type { SysctlService } from './schema.ts'

export type SysctlSettings = {
  readonly kind: 'node' | 'guest'
  /** In file order. */
  readonly variables: readonly { readonly key: string; readonly value: string }[]
}

/**
 * ip_forward comes first, because changing it resets other interface variables to their defaults (ip-sysctl.rst). The
 * reverse path filter is loose, because with several routes between hosts a reply may take a different route than the
 * request.
 */
const forwardingVariables = {
  'net.ipv4.ip_forward': 1,
  'net.ipv6.conf.all.forwarding': 1,
  'net.ipv4.conf.all.rp_filter': 2,
} as const

/** Returns settings only for hosts that have at least one variable. */
export function sysctlSettingsByHost(lab: Lab): PerHost<SysctlSettings> {
  const service = serviceDefinition<SysctlService>(lab, 'sysctl') ?? {}
  const groups = Object.keys(service.values ?? {})
  const hosts = selectServiceHosts(lab, [...groups, ...(service.forwarding ?? [])])
  return Object.fromEntries(
    hosts.map((host) => [host.name, { kind: host.kind, variables: hostVariables(service, host) }]),
  )
}

function hostVariables({ forwarding: forwardingHosts = [], values = {} }: SysctlService, host: Host) {
  const groups = ['all', `${host.kind}s`, ...host.tags.toSorted(), host.name]
  const configured: Record<string, string | number> = Object.assign({}, ...groups.map((group) => values[group] ?? {}))
  const first: Record<string, string | number> = isHostSelected(host, forwardingHosts) ? { ...forwardingVariables } : {}
  const rest = Object.keys(configured)
    .filter((key) => !Object.hasOwn(first, key))
    .toSorted((a, b) => Number(b === 'net.ipv4.ip_forward') - Number(a === 'net.ipv4.ip_forward') || (a < b ? -1 : 1))
  return [...Object.keys(first), ...rest].map((key) => ({ key, value: String(configured[key] ?? first[key]) }))
}
