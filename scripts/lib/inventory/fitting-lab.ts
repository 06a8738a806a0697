/** A lab without the host, network or value that an error is about. */
import { labFile, networksFile, type Finding, type Host, type Lab, type Network } from '../../../renderers/renderer.ts'

interface Fitting {
  readonly lab: Lab
  /** What is left out, in words. */
  readonly what: string
}

/** Null where the lab would be none without it. */
export function fittingLab(lab: Lab, { at: { file, path } }: Finding): Fitting | null {
  const [first, second, third] = path.map(String)
  const [, kind, name = ''] = /^(node|guest)s\/(.+)\.yaml$/.exec(file) ?? []
  const guest = lab.hosts[name]?.guest
  if (kind === 'guest' && first === 'create' && guest?.create !== undefined)
    return { lab: withoutCreation(lab, name), what: `how "${name}" is made` }
  if (kind === 'guest') {
    const { [name]: _, ...hosts } = lab.hosts
    return Object.hasOwn(lab.hosts, name) ? { lab: { ...lab, hosts }, what: `the guest "${name}"` } : null
  }
  const host = lab.hosts[name]
  if (host !== undefined) return withoutAttachment(lab, host, second, third)
  if (file === networksFile && first !== undefined) return withoutValue(lab, lab.networks[first], second, third)
  if (file === labFile && first === 'domain' && lab.domain !== null)
    return { lab: { ...lab, domain: null }, what: 'the domain' }
  return file === labFile && first === 'name' && lab.name !== 'lab'
    ? { lab: { ...lab, name: 'lab' }, what: "the lab's name" }
    : null
}

/** The guest is there already, and nothing is missing without it. */
export function withoutCreation(lab: Lab, name: string): Lab {
  const { [name]: host, ...hosts } = lab.hosts
  if (host?.guest?.create === undefined) return lab
  const { create: _, ...guest } = host.guest
  const { memoryMiB: __, ...rest } = host
  const all = Object.entries({ ...hosts, [name]: { ...rest, guest } }).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return { ...lab, hosts: Object.fromEntries(all) }
}

function withoutAttachment(lab: Lab, host: Host, network = '', key = ''): Fitting | null {
  const attachment = host.addresses[network]
  if (attachment === undefined) return null
  const { [network]: _, ...others } = host.addresses
  const isGateway = key === 'gateway' && attachment.gateways.length > 0
  if (!isGateway && (network === lab.management.network || Object.keys(others).length === 0)) return null
  const addresses = isGateway ? { ...others, [network]: { ...attachment, gateways: [] } } : others
  const hosts = { ...lab.hosts, [host.name]: { ...host, addresses } }
  const what = isGateway ? `the gateway of ${host.name}` : `the address of ${host.name} in "${network}"`
  return { lab: withoutEmpty({ ...lab, hosts }), what }
}

function withoutValue(lab: Lab, network: Network | undefined, key = '', name = ''): Fitting | null {
  if (network === undefined) return null
  const put = (change: Partial<Network>, what: string): Fitting => {
    return { lab: { ...lab, networks: { ...lab.networks, [network.name]: { ...network, ...change } } }, what }
  }
  if (key === 'router' && network.router.length > 0) return put({ router: [] }, `the router of "${network.name}"`)
  if (key === 'virtual') {
    const { [name]: gone, ...others } = network.virtual ?? {}
    if (gone !== undefined) return put({ virtual: others }, `the virtual address "${name}"`)
  }
  if (key === 'mtu' && network.mtu !== null) return put({ mtu: null }, `the MTU of "${network.name}"`)
  if (network.name === lab.management.network) return null
  return { lab: withoutNetwork(lab, network.name), what: `the network "${network.name}"` }
}

/** With all that stands in it alone. */
function withoutNetwork(lab: Lab, name: string): Lab {
  const { [name]: _, ...networks } = lab.networks
  const hosts = Object.values(lab.hosts).map((host) => {
    const { [name]: __, ...addresses } = host.addresses
    return { ...host, addresses }
  })
  const standing = hosts.filter(({ addresses }) => Object.keys(addresses).length > 0)
  return { ...lab, networks, hosts: Object.fromEntries(standing.map((host) => [host.name, host])) }
}

/** A network that nobody stands in is none. */
function withoutEmpty(lab: Lab): Lab {
  const used = new Set(Object.values(lab.hosts).flatMap(({ addresses }) => Object.keys(addresses)))
  return { ...lab, networks: Object.fromEntries(Object.entries(lab.networks).filter(([name]) => used.has(name))) }
}
