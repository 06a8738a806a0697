/** Removes from an imported lab the host, network or value that a validation error refers to. */
import { labFile, networksFile, type Finding, type Host, type Lab, type Network } from '../../../renderers/renderer.ts'
import { listCreateSettings, removeCreateSetting } from './guest-create-settings.ts'

interface PrunedLab {
  readonly lab: Lab
  /** A description of what was removed. */
  readonly description: string
}

/** Returns null if the lab cannot do without the offending item. */
export function removeInvalidItemFromLab(lab: Lab, { at: { file, path } }: Finding): PrunedLab | null {
  const [first, second, third] = path.map(String)
  const [, kind, name = ''] = /^(node|guest)s\/(.+)\.yaml$/.exec(file) ?? []
  const host = lab.hosts[name]
  if (kind === 'guest') return host === undefined ? null : pruneGuest(lab, host, path.map(String))
  if (host !== undefined) return pruneAttachment(lab, host, second, third)
  if (file === networksFile && first !== undefined) return pruneNetworkSetting(lab, lab.networks[first], second, third)
  if (file === labFile && first === 'domain' && lab.domain !== null)
    return { lab: { ...lab, domain: null }, description: 'the domain' }
  return file === labFile && first === 'name' && lab.name !== 'lab'
    ? { lab: { ...lab, name: 'lab' }, description: "the lab's name" }
    : null
}

/** quorate can neither create a guest without an address, nor log in to it. */
export function withAddresses(host: Host, addresses: Host['addresses']): Host {
  if (host.guest === null || Object.keys(addresses).length > 0) return { ...host, addresses }
  const { create } = host.guest
  const guest = {
    ...host.guest,
    os: 'other',
    ...(create && { create: { ...create, existing: true as const } }),
  } as const
  return { ...host, addresses, guest }
}

/** Removes as little as possible: one setting, then `create` or one NIC, and only then the guest. */
function pruneGuest(lab: Lab, host: Host, [first, ...rest]: readonly string[]): PrunedLab {
  const { name } = host
  if (first === 'create' && host.guest?.create !== undefined) {
    const setting = listCreateSettings(host).find((path) => path.every((step, index) => step === rest[index]))
    if (setting === undefined)
      return { lab: removeCreateSettingFromGuest(lab, name), description: `the "create" section of "${name}"` }
    const hosts = { ...lab.hosts, [name]: removeCreateSetting(host, setting) }
    return { lab: { ...lab, hosts }, description: `create.${setting.join('.')} of "${name}"` }
  }
  const withoutAddress = first === 'addresses' ? pruneAttachment(lab, host, rest[0], rest[1]) : null
  if (withoutAddress !== null) return withoutAddress
  const { [name]: _, ...others } = lab.hosts
  const { memoryMiB, ...withoutMemory } = host
  if (first === 'memory' && memoryMiB !== undefined)
    return { lab: { ...lab, hosts: { ...lab.hosts, [name]: withoutMemory } }, description: `the memory of "${name}"` }
  if (host.guest?.create !== undefined) return pruneGuest(lab, host, ['create'])
  return { lab: removeUnusedNetworks({ ...lab, hosts: others }), description: `the guest "${name}"` }
}

/** Removing `create` loses nothing, because the guest already exists. */
export function removeCreateSettingFromGuest(lab: Lab, name: string): Lab {
  const { [name]: host, ...hosts } = lab.hosts
  if (host?.guest?.create === undefined) return lab
  const { create: _, ...guest } = host.guest
  const { memoryMiB: __, ...rest } = host
  const all = Object.entries({ ...hosts, [name]: { ...rest, guest } }).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return { ...lab, hosts: Object.fromEntries(all) }
}

function pruneAttachment(lab: Lab, host: Host, network = '', key = ''): PrunedLab | null {
  const attachment = host.addresses[network]
  if (attachment === undefined) return null
  const update = (addresses: Host['addresses'], description: string): PrunedLab => {
    const hosts = { ...lab.hosts, [host.name]: withAddresses(host, addresses) }
    return { lab: removeUnusedNetworks({ ...lab, hosts }), description }
  }
  const { [network]: _, ...others } = host.addresses
  if (key === 'gateway' && attachment.gateways.length > 0)
    return update({ ...others, [network]: { ...attachment, gateways: [] } }, `the gateway of ${host.name}`)
  if ((key === 'mac' || key === 'options') && attachment[key] !== undefined) {
    const { [key]: __, ...rest } = attachment
    return update({ ...others, [network]: rest }, `addresses.${network}.${key} of "${host.name}"`)
  }
  const isNeeded = host.kind === 'node' && (network === lab.management.network || Object.keys(others).length === 0)
  return isNeeded ? null : update(others, `the address of ${host.name} in "${network}"`)
}

function pruneNetworkSetting(lab: Lab, network: Network | undefined, key = '', name = ''): PrunedLab | null {
  if (network === undefined) return null
  const update = (change: Partial<Network>, description: string): PrunedLab => {
    return { lab: { ...lab, networks: { ...lab.networks, [network.name]: { ...network, ...change } } }, description }
  }
  if (key === 'router' && network.router.length > 0) return update({ router: [] }, `the router of "${network.name}"`)
  if (key === 'virtual') {
    const { [name]: removed, ...others } = network.virtual ?? {}
    if (removed !== undefined) return update({ virtual: others }, `the virtual IP "${name}"`)
  }
  if (key === 'mtu' && network.mtu !== null) return update({ mtu: null }, `the MTU of "${network.name}"`)
  if (network.name === lab.management.network) return null
  return { lab: removeNetwork(lab, network.name), description: `the network "${network.name}"` }
}

/** Also removes the nodes that are attached only to this network. */
function removeNetwork(lab: Lab, name: string): Lab {
  const { [name]: _, ...networks } = lab.networks
  const hosts = Object.values(lab.hosts).map((host) => {
    const { [name]: __, ...addresses } = host.addresses
    return withAddresses(host, addresses)
  })
  const attached = hosts.filter(({ kind, addresses }) => kind === 'guest' || Object.keys(addresses).length > 0)
  return { ...lab, networks, hosts: Object.fromEntries(attached.map((host) => [host.name, host])) }
}

export function removeUnusedNetworks(lab: Lab): Lab {
  const used = new Set(Object.values(lab.hosts).flatMap(({ addresses }) => Object.keys(addresses)))
  return { ...lab, networks: Object.fromEntries(Object.entries(lab.networks).filter(([name]) => used.has(name))) }
}
