/** Serializes a lab to the YAML files that define it. This is the inverse of the definition stage. */
import type { Attachment, Host, Json, Lab, Network } from '../../../renderers/renderer.ts'
import { asFoundFolder, hostDefinitionFile, labFile, networksFile } from '../../../renderers/shared/model/lab.ts'
import { subnetOfInterfaceAddress } from '../../../renderers/shared/network/subnet.ts'
import { currentLabFormatVersion } from '../definition/format-migrations.ts'
import { formatMebibytes } from '../definition/resolve/mebibytes.ts'
import { serializeGuestCreateOptions } from '../definition/resolve/resolve-creation.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { formatYamlWithSchemaHeader } from '../definition/yaml/format-yaml.ts'
import { mapValues, omitUndefined, unlessEmpty } from '../../../renderers/shared/collections.ts'

type HostDefaults = Pick<Host, 'platform' | 'debian'>

/**
 * Returns the files sorted by path; loading them gives the same lab. `schema` is the path of lab.schema.json relative
 * to the lab's folder.
 */
export function serializeLab(lab: Lab, schema: string): readonly LabSourceFile[] {
  const hosts = Object.values(lab.hosts)
  const first = hosts.find(({ kind }) => kind === 'node')
  const defaults: HostDefaults = omitUndefined({ platform: first?.platform ?? 'debian', debian: first?.debian })
  const { name, domain, packages } = lab
  const { user, port, network } = lab.management
  const general = {
    name,
    ...(domain !== null && { domain }),
    ...defaults,
    ...(packages && { packages }),
    management: { user, port, network },
  }
  const yaml = (path: string, def: string, value: Json): LabSourceFile => {
    const up = path.includes('/') ? '../' : ''
    return { path, text: formatYamlWithSchemaHeader(value, `${up}${schema}`, def) }
  }
  const files = [
    yaml(labFile, 'lab', { ...general, format: currentLabFormatVersion }),
    yaml(networksFile, 'networks', mapValues(lab.networks, serializeNetwork)),
    ...hosts.map((host) => yaml(hostDefinitionFile(host), host.kind, serializeHost(lab, host, defaults))),
    ...Object.entries(lab.services).map(([service, value]) => yaml(`services/${service}.yaml`, service, value)),
    ...Object.entries(lab.files).map(([path, text]) => ({ path: `files/${path}`, text })),
    ...Object.entries(lab.asFound ?? {}).map(([path, text]) => ({ path: `${asFoundFolder}${path}`, text })),
  ]
  return files.toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

function serializeNetwork(network: Network): Json {
  const { name, carrier, subnets, bridge, vlan, gateway, mtu, router, virtual = {} } = network
  return omitUndefined({
    carrier,
    subnets: unlessEmpty(subnets),
    interface: carrier === 'physical' || network.interface === name ? undefined : (network.interface ?? undefined),
    bridge: bridge ?? undefined,
    vlan,
    gateway: unlessEmpty(gateway && scalarOrList(gateway)),
    mtu: mtu ?? undefined,
    router: unlessEmpty(scalarOrList(router)),
    virtual: Object.keys(virtual).length === 0 ? undefined : mapValues(virtual, scalarOrList),
  })
}

export function serializeHost(lab: Lab, host: Host, defaults: HostDefaults): Json {
  const addresses = mapValues(host.addresses, (each) => serializeAttachment(lab.networks[each.network], each))
  if (host.guest === null) {
    const platform = host.kind === 'node' && host.platform !== defaults.platform ? host.platform : undefined
    const debian = host.debian === defaults.debian ? undefined : host.debian
    return omitUndefined({ id: host.id, platform, debian, reachedAt: host.reachedAt, addresses })
  }
  const { type, vmid, node, os, backup } = host.guest
  const memory = host.memoryMiB === undefined ? undefined : formatMebibytes(host.memoryMiB)
  const create = host.guest.create && serializeGuestCreateOptions(host.guest.create)
  return omitUndefined({ type, vmid, node, os, tags: unlessEmpty(host.tags), memory, addresses, backup, create })
}

/** Omits the prefix length if the network's subnet implies it. */
function serializeAttachment(network: Network | undefined, attachment: Attachment): Json {
  const { addresses, gateways, port, byDhcp: dhcp, inherit, mac, bridge, vlan, options } = attachment
  const texts = addresses.map(({ ip, prefix }) =>
    network?.subnets.includes(subnetOfInterfaceAddress({ ip, prefix })) === true ? ip : `${ip}/${prefix}`,
  )
  if (port === null && gateways.length === 0 && (inherit ?? mac ?? bridge ?? vlan ?? options) === undefined) {
    if (dhcp === undefined) return scalarOrList(texts)
    if (texts.length === 0) return 'dhcp'
  }
  const address = unlessEmpty(scalarOrList(texts))
  const gateway = gateways.length === 0 ? undefined : scalarOrList(gateways)
  return omitUndefined({ port: port ?? undefined, address, gateway, dhcp, inherit, mac, bridge, vlan, options })
}

function scalarOrList(texts: readonly string[]): string | readonly string[] {
  return texts.length === 1 ? (texts[0] ?? '') : texts
}
