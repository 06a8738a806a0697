import { nodeInterfaceNameForNetwork } from '../shared/network/node-interface.ts'
import { selectServiceHosts, serviceDefinition, type Host, type Id, type Lab, type PerHost } from '../renderer.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'
import { unique } from '../shared/collections.ts'
import type { SlapdService } from './schema.ts'

export type SlapdSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  /** The host's interface in the network that slapd serves. Null on a guest. */
  readonly interface: string | null
  /** The host's addresses in the network that slapd serves. */
  readonly addresses: readonly string[]
  /** The base DN, for example "dc=example,dc=lab". */
  readonly base: string
  /** Sorted by name. */
  readonly readers: readonly { readonly name: string; readonly secret: Id }[]
  /** The primary server, on which users are managed. */
  readonly main: string
  /** The address at which replicas reach the primary. Null if there are no replicas. */
  readonly source: string | null
}

/** Returns the settings of each slapd server. */
export function slapdSettingsByHost(lab: Lab): PerHost<SlapdSettings> {
  const service = serviceDefinition<SlapdService>(lab, 'slapd')
  if (service === null) return {}
  const { network, base, readers = {} } = service
  const servers = slapdServerHosts(lab, service)
  const [main] = servers
  if (main === undefined) return {}
  const common = {
    network,
    base,
    readers: Object.keys(readers)
      .toSorted()
      .map((name) => ({ name, secret: readers[name] ?? '' })),
    main: main.name,
    source: servers.length > 1 ? firstHostAddressInNetwork(main, network) : null,
  }
  return Object.fromEntries(
    servers.map((host) => {
      const addresses = host.addresses[network]?.addresses.map(({ ip }) => ip) ?? []
      return [
        host.name,
        { ...common, kind: host.kind, interface: nodeInterfaceNameForNetwork(lab, host, network), addresses },
      ]
    }),
  )
}

/** In definition order, without duplicates. */
export function slapdServerHosts(lab: Lab, { hosts }: SlapdService): readonly Host[] {
  return unique(hosts.flatMap((name) => selectServiceHosts(lab, [name])))
}
