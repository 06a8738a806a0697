/** Serializes a lab to the YAML files that define it. This is the inverse of the definition stage. */
import type { Attachment, Host, Json, Lab, Network } from '../../../renderers/renderer.ts'
import { asFoundFolder, hostDefinitionFile, labFile, networksFile } from '../../../renderers/shared/model/lab.ts'
import { subnetOfInterfaceAddress } from '../../../renderers/shared/network/subnet.ts'
import { currentLabFormatVersion } from '../definition/format-migrations.ts'
import { formatMebibytes } from '../definition/resolve/mebibytes.ts'
import { serializeGuestCreateOptions } from '../definition/resolve/resolve-creation.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { formatYamlWithSchemaHeader } from '../definition/yaml/format-yaml.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'

type HostDefaults = Pick<Host, 'platform' | 'debian'>

/**
 * Returns the files sorted by path; loading them gives the same lab. `schema` is the path of lab.schema.json relative
 * to the lab's folder.
 */
export function serializeLab(lab: Lab, schema: string): readonly LabSourceFile[] {
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const defaults: HostDefaults = { platform: nodes[0]?.platform ?? 'debian', ...debianRelease(nodes[0]) }
  const yaml = (path: string, def: string, value: Json): LabSourceFile => {
    const up = path.includes('/') ? '../' : ''
    return { path, text: formatYamlWithSchemaHeader(value, `${up}${schema}`, def) }
  }
  const files = [
    yaml(labFile, 'lab', serializeGeneralSettings(lab, defaults)),
    yaml(networksFile, 'networks', mapValues(lab.networks, serializeNetwork)),
    ...Object.values(lab.hosts).map((host) =>
      yaml(hostDefinitionFile(host), host.kind, serializeHost(lab, host, defaults)),
    ),
    ...Object.entries(lab.services).map(([service, value]) => yaml(`services/${service}.yaml`, service, value)),
    ...Object.entries(lab.files).map(([path, text]) => ({ path: `files/${path}`, text })),
    ...Object.entries(lab.asFound ?? {}).map(([path, text]) => ({ path: `${asFoundFolder}${path}`, text })),
  ]
  return files.toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

function serializeGeneralSettings({ name, domain, management }: Lab, defaults: HostDefaults): Json {
  const { user, port, network } = management
  const domainEntry = domain === null ? {} : { domain }
  return { name, ...domainEntry, ...defaults, management: { user, port, network }, format: currentLabFormatVersion }
}

function serializeNetwork(network: Network): Json {
  const { name, carrier, subnets, bridge, vlan, gateway, mtu, router, virtual } = network
  return {
    carrier,
    ...(subnets.length === 0 ? {} : { subnets }),
    ...(carrier === 'physical' || network.interface === null || network.interface === name
      ? {}
      : { interface: network.interface }),
    ...(bridge === null ? {} : { bridge }),
    ...(vlan === undefined ? {} : { vlan }),
    ...(gateway === undefined ? {} : { gateway: scalarOrList(gateway) }),
    ...(mtu === null ? {} : { mtu }),
    ...(router.length === 0 ? {} : { router: scalarOrList(router) }),
    ...(Object.keys(virtual ?? {}).length === 0 ? {} : { virtual: mapValues(virtual ?? {}, scalarOrList) }),
  }
}

export function serializeHost(lab: Lab, host: Host, defaults: HostDefaults): Json {
  const { id, guest, platform, kind, addresses } = host
  const attachments = mapValues(addresses, (attachment) =>
    serializeAttachment(lab.networks[attachment.network], attachment),
  )
  if (guest !== null) {
    const { type, vmid, node, os, create, backup } = guest
    const memory = host.memoryMiB === undefined ? {} : { memory: formatMebibytes(host.memoryMiB) }
    const createEntry = create === undefined ? {} : { create: serializeGuestCreateOptions(create) }
    return {
      type,
      vmid,
      node,
      ...(os === undefined ? {} : { os }),
      ...(host.tags.length > 0 && { tags: host.tags }),
      ...memory,
      addresses: attachments,
      ...(backup && { backup }),
      ...createEntry,
    }
  }
  const overrides = {
    ...(kind === 'node' && platform !== defaults.platform ? { platform } : {}),
    ...(host.debian === defaults.debian ? {} : debianRelease(host)),
  }
  const outside = host.reachedAt === undefined ? {} : { reachedAt: host.reachedAt }
  return { id, ...overrides, ...outside, addresses: attachments }
}

function debianRelease(host: Host | undefined): Pick<Host, 'debian'> {
  return host?.debian === undefined ? {} : { debian: host.debian }
}

/** Omits the prefix length if the network's subnet implies it. */
function serializeAttachment(
  network: Network | undefined,
  { addresses, gateways, port, byDhcp, inherit, mac, bridge, vlan, options }: Attachment,
): Json {
  const texts = addresses.map(({ ip, prefix }) =>
    network?.subnets.includes(subnetOfInterfaceAddress({ ip, prefix })) === true ? ip : `${ip}/${prefix}`,
  )
  const address = scalarOrList(texts)
  if (port === null && gateways.length === 0 && (inherit ?? mac ?? bridge ?? vlan ?? options) === undefined) {
    if (byDhcp === undefined) return address
    if (texts.length === 0) return 'dhcp'
  }
  return {
    ...(port === null ? {} : { port }),
    ...(texts.length === 0 ? {} : { address }),
    ...(gateways.length === 0 ? {} : { gateway: scalarOrList(gateways) }),
    ...(byDhcp === undefined ? {} : { dhcp: byDhcp }),
    ...(inherit === undefined ? {} : { inherit }),
    ...(mac === undefined ? {} : { mac }),
    ...(bridge === undefined ? {} : { bridge }),
    ...(vlan === undefined ? {} : { vlan }),
    ...(options === undefined ? {} : { options }),
  }
}

function scalarOrList(texts: readonly string[]): Json {
  return texts.length === 1 ? (texts[0] ?? '') : texts
}
