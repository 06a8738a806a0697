import { hostsOf, movingAddresses, portId, serviceOf, type Host, type Id, type Lab, type PerHost } from '../renderer.ts'
import type { K3sService } from './schema.ts'
import { addressIn } from '../shared/network/address-in.ts'

export type K3sSettings = {
  readonly name: string
  readonly kind: 'node' | 'guest'
  readonly role: 'server' | 'agent'
  readonly network: string
  /** The own address in it. */
  readonly address: string
  /** The same on every host. */
  readonly cluster: Cluster
}

/** What all servers have to say alike: they have it from here. */
export type Cluster = {
  /** In the order of the definition: the first begins the cluster. */
  readonly servers: readonly { readonly name: string; readonly address: string }[]
  /** The API's virtual addresses; empty where there are none. */
  readonly api: readonly string[]
  readonly pods: string
  readonly services: string
  /** URLs of another etcd; empty where the servers have their own. */
  readonly datastore: readonly string[]
  /** The hosts of the lab behind these, with their ports. Absent where any is somebody else's. */
  readonly stores?: readonly Id[]
  readonly disable: readonly string[]
  readonly podInterface?: string
}

/** Per server and agent. */
export function settings(lab: Lab): PerHost<K3sSettings> {
  const service = serviceOf<K3sService>(lab, 'k3s')
  if (service === null) return {}
  const { network, api, datastore = [], disable = [] } = service
  const standing = (hosts: readonly Host[]) =>
    hosts.flatMap((host) => {
      const address = addressIn(host, network)
      return address === null ? [] : [{ name: host.name, kind: host.kind, address }]
    })
  const servers = standing(serversOf(lab, service))
  const cluster: Cluster = {
    servers: servers.map(({ name, address }) => ({ name, address })),
    api: api === undefined ? [] : movingAddresses(lab.networks[network], api),
    ...rangesOf(service),
    datastore,
    ...storesOf(lab, datastore),
    ...(service.podInterface === undefined ? {} : { podInterface: service.podInterface }),
    disable: disable.toSorted(),
  }
  const all = [
    ...standing(hostsOf(lab, service.agents ?? [])).map((host) => ({ ...host, role: 'agent' as const })),
    ...servers.map((host) => ({ ...host, role: 'server' as const })),
  ]
  return Object.fromEntries(all.map((host) => [host.name, { ...host, network, cluster }]))
}

function storesOf(lab: Lab, urls: readonly string[]): Pick<Cluster, 'stores'> {
  const stores = urls.flatMap((url) => {
    const [, ip = '', port] = /\/\/(.*):(\d+)/.exec(url) ?? []
    const host = Object.values(lab.hosts).find((each) =>
      Object.keys(each.addresses).some((name) => addressIn(each, name) === ip),
    )
    return host === undefined ? [] : [portId(Number(port), host.name)]
  })
  return stores.length > 0 && stores.length === urls.length ? { stores } : {}
}

/** In the order of the definition, each once; those of a group by name. */
export function serversOf(lab: Lab, { servers }: K3sService): readonly Host[] {
  return [...new Set(servers.flatMap((name) => hostsOf(lab, [name])))]
}

/** k3s's own defaults where nothing is said (docs.k3s.io/cli/server). */
export function rangesOf({
  pods = '10.42.0.0/16',
  services = '10.43.0.0/16',
}: K3sService): Pick<Cluster, 'pods' | 'services'> {
  return { pods, services }
}
