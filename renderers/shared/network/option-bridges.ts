/** The bridges that the user defines under "options" in services/interfaces.yaml, as a host's manifest records them. */
import type { Json } from '../model/json.ts'
import type { Id } from '../model/lab.ts'

type StoredServices = Readonly<Record<string, { readonly settings: Json }>>
type StoredOptions = { readonly own?: Readonly<Record<string, readonly string[]>> }

export function hasBridgeInOptions(services: StoredServices, bridge: string): boolean {
  const { own = {} } = (services['interfaces']?.settings ?? {}) as StoredOptions
  return Object.hasOwn(own, bridge) && own[bridge]!.some((line) => /^(?:bridge[-_]ports|ovs[-_]type) /.test(line))
}

/** The group member whose step writes the node's /etc/network/interfaces. */
export function interfacesMemberId(node: string): Id {
  return `interfaces@${node}`
}
