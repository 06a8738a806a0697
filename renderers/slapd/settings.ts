import { nodeInterface } from '../shared/network/node-interface.ts'
import { hostsOf, serviceOf, type Host, type Id, type Lab, type PerHost } from '../renderer.ts'
import type { SlapdService } from './schema.ts'
import { addressIn } from '../shared/network/address-in.ts'

export type SlapdSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  /** The own interface in it; null on a guest. */
  readonly interface: string | null
  /** The own addresses in it. */
  readonly addresses: readonly string[]
  /** "dc=example,dc=lab" */
  readonly base: string
  /** Sorted by name. */
  readonly readers: readonly { readonly name: string; readonly secret: Id }[]
  /** Where the people are looked after. */
  readonly main: string
  /** By which copies reach it; null where there are none. */
  readonly source: string | null
}

/** Per server. */
export function settings(lab: Lab): PerHost<SlapdSettings> {
  const service = serviceOf<SlapdService>(lab, 'slapd')
  if (service === null) return {}
  const { network, base, readers = {} } = service
  const servers = serversOf(lab, service)
  const [main] = servers
  if (main === undefined) return {}
  const common = {
    network,
    base,
    readers: Object.keys(readers)
      .toSorted()
      .map((name) => ({ name, secret: readers[name] ?? '' })),
    main: main.name,
    source: servers.length > 1 ? addressIn(main, network) : null,
  }
  return Object.fromEntries(
    servers.map((host) => {
      const addresses = host.addresses[network]?.addresses.map(({ ip }) => ip) ?? []
      return [host.name, { ...common, kind: host.kind, interface: nodeInterface(lab, host, network), addresses }]
    }),
  )
}

/** In the order of the definition, each once. */
export function serversOf(lab: Lab, { hosts }: SlapdService): readonly Host[] {
  return [...new Set(hosts.flatMap((name) => hostsOf(lab, [name])))]
}
