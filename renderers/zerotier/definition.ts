import { selectHosts, virtualIps, type Host, type Lab, type Traffic } from '../renderer.ts'
import type { ZerotierService } from './schema.ts'

export type ZerotierAccessRule = NonNullable<ZerotierService['access']>[string]

/** Returns the addresses at which ZeroTier users reach the service that an access rule opens. */
export function zerotierRuleTargetAddresses(
  lab: Lab,
  { network, hosts = [], address }: ZerotierAccessRule,
): readonly string[] {
  const hostIps = selectHosts(lab, hosts).flatMap(
    (host) => host.addresses[network]?.addresses.map(({ ip }) => ip) ?? [],
  )
  return [...hostIps, ...(address === undefined ? [] : virtualIps(lab.networks[network], address))]
}

/** Returns the hosts that run the service or could take over its virtual IP. */
export function zerotierRuleTargetHosts(
  lab: Lab,
  { network, hosts = [], address }: ZerotierAccessRule,
): readonly Host[] {
  if (address === undefined) return selectHosts(lab, hosts)
  return Object.values(lab.hosts).filter((host) => host.addresses[network] !== undefined)
}

export function zerotierRuleAllowedPorts({ tcp, udp }: ZerotierAccessRule): readonly Traffic[] {
  return [
    ...(tcp === undefined ? [] : [{ protocol: 'tcp', ports: tcp } as const]),
    ...(udp === undefined ? [] : [{ protocol: 'udp', ports: udp } as const]),
  ]
}
