/** A lab → the files that define it: what the definition's stage does, backwards. */
import type { Attachment, Host, Json, Lab, Network } from '../../../renderers/renderer.ts'
import { foundFolder, hostFile, labFile, networksFile } from '../../../renderers/shared/model/lab.ts'
import { subnetOf } from '../definition/address.ts'
import { newestFormat } from '../definition/format.ts'
import { written } from '../definition/resolve/mebibytes.ts'
import { writtenCreation } from '../definition/resolve/resolve-creation.ts'
import type { Source } from '../definition/source.ts'
import { yamlWithSchema } from '../definition/yaml/yaml-text.ts'

type Usual = Pick<Host, 'platform' | 'debian'>

/** `schema`: where lab.schema.json is, as a path from the lab's folder. Sorted by path; reading them gives the same lab. */
export function writtenLab(lab: Lab, schema: string): readonly Source[] {
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const usual: Usual = { platform: nodes[0]?.platform ?? 'debian', ...releaseOf(nodes[0]) }
  const yaml = (path: string, def: string, value: Json): Source => {
    const up = path.includes('/') ? '../' : ''
    return { path, text: yamlWithSchema(value, `${up}${schema}`, def) }
  }
  const files = [
    yaml(labFile, 'lab', generalOf(lab, usual)),
    yaml(networksFile, 'networks', mapped(lab.networks, networkOf)),
    ...Object.values(lab.hosts).map((host) => yaml(hostFile(host), host.kind, hostOf(lab, host, usual))),
    ...Object.entries(lab.services).map(([service, value]) => yaml(`services/${service}.yaml`, service, value)),
    ...Object.entries(lab.files).map(([path, text]) => ({ path: `files/${path}`, text })),
    ...Object.entries(lab.asFound ?? {}).map(([path, text]) => ({ path: `${foundFolder}${path}`, text })),
  ]
  return files.toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

function generalOf({ name, domain, management }: Lab, usual: Usual): Json {
  const { user, port, network } = management
  const known = domain === null ? {} : { domain }
  return { name, ...known, ...usual, management: { user, port, network }, format: newestFormat }
}

function networkOf(network: Network): Json {
  const { name, carrier, subnets, bridge, mtu, router, virtual } = network
  return {
    carrier,
    ...(subnets.length === 0 ? {} : { subnets }),
    ...(carrier === 'physical' || network.interface === null || network.interface === name
      ? {}
      : { interface: network.interface }),
    ...(bridge === null ? {} : { bridge }),
    ...(mtu === null ? {} : { mtu }),
    ...(router.length === 0 ? {} : { router: oneOrAll(router) }),
    ...(Object.keys(virtual ?? {}).length === 0 ? {} : { virtual: mapped(virtual ?? {}, oneOrAll) }),
  }
}

function hostOf(lab: Lab, host: Host, usual: Usual): Json {
  const { id, guest, platform, kind, addresses } = host
  const attachments = mapped(addresses, (attachment) => attachmentOf(lab.networks[attachment.network], attachment))
  if (guest !== null) {
    const { type, vmid, node, create } = guest
    const memory = host.memoryMiB === undefined ? {} : { memory: written(host.memoryMiB) }
    const made = create === undefined ? {} : { create: writtenCreation(create) }
    return { type, vmid, node, ...memory, addresses: attachments, ...made }
  }
  const own = {
    ...(kind === 'node' && platform !== usual.platform ? { platform } : {}),
    ...(host.debian === usual.debian ? {} : releaseOf(host)),
  }
  const outside = host.reachedAt === undefined ? {} : { reachedAt: host.reachedAt }
  return { id, ...own, ...outside, addresses: attachments }
}

function releaseOf(host: Host | undefined): Pick<Host, 'debian'> {
  return host?.debian === undefined ? {} : { debian: host.debian }
}

/** The prefix is left out where the network says it. */
function attachmentOf(network: Network | undefined, { addresses, gateways, port, byDhcp }: Attachment): Json {
  const texts = addresses.map(({ ip, prefix }) =>
    network?.subnets.includes(subnetOf({ ip, prefix })) === true ? ip : `${ip}/${prefix}`,
  )
  const address = oneOrAll(texts)
  if (port === null && gateways.length === 0) return address
  return {
    ...(port === null ? {} : { port }),
    address,
    ...(gateways.length === 0 ? {} : { gateway: oneOrAll(gateways) }),
    ...(byDhcp === undefined ? {} : { dhcp: byDhcp }),
  }
}

function oneOrAll(texts: readonly string[]): Json {
  return texts.length === 1 ? (texts[0] ?? '') : texts
}

function mapped<T>(values: Readonly<Record<string, T>>, as: (value: T) => Json): Json {
  return Object.fromEntries(Object.entries(values).map(([key, value]) => [key, as(value)]))
}
