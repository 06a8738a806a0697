/**
 * Generates the definition of a new lab: its nodes, their management network and cluster, and optionally a VPN between
 * them and a guest network that they route. On a LAN, the nodes keep the network configuration of their installer.
 */
import { networksFile, labFile, type Platform, type Renderer } from '../../../renderers/renderer.ts'
import {
  doSubnetsOverlap,
  isIpInSubnet,
  nextFreeIpInSubnet,
  parseIpAddress,
} from '../../../renderers/shared/network/subnet.ts'
import { parseAndValidateLab } from '../definition/definition.ts'
import { classifyLabFile } from '../definition/file-kind.ts'
import { currentLabFormatVersion } from '../definition/format-migrations.ts'
import type { Problem } from '../definition/problem.ts'
import { formatYamlWithSchemaHeader } from '../definition/yaml/format-yaml.ts'
import {
  chooseLabDebianRelease,
  isProxmoxPlatform,
  listNodeSubnets,
  type InitWizardAnswers,
  type InitWizardNode,
} from './answers.ts'
import { chooseExampleGuestAddress, exampleGuestPath, formatExampleGuest } from './guest-example.ts'
import { exampleVmPath, formatExampleVm } from './vm-example.ts'

/** Keyed by path relative to the lab's folder. */
type Files<Content> = Readonly<Record<string, Content>>

const [publicNetwork, clusterNetwork, guestNetwork] = ['public', 'cluster', 'services']

function managementNetwork({ shape }: InitWizardAnswers): string {
  return shape === 'lan' ? 'lan' : publicNetwork
}

/** The subnet of a guest network that the nodes carry and route; null if there is none. */
function routedGuestSubnet({ shape, guests }: InitWizardAnswers): string | null {
  return shape === 'lan' ? null : guests
}

/** Each file refers to the schema of the quorate package that is installed next to the lab's folder. */
export function generateNewLabYamlFiles(answers: InitWizardAnswers, renderers: readonly Renderer[]): Files<string> {
  const files = { ...baseFiles(answers), ...nodeFiles(answers) }
  const isRouted = routedGuestSubnet(answers) !== null
  const connected = answers.vpn === null && !isRouted ? files : addVpns(files, answers, renderers)
  const all = { ...connected, ...clusterFile(answers, renderers), ...platformFiles(answers, renderers) }
  const definitions = Object.entries(all).map(([path, value]) => [path, toYaml(path, value)] as const)
  return {
    ...Object.fromEntries(definitions),
    ...(isRouted ? routerFiles(answers, renderers) : {}),
    ...exampleGuestFile(answers),
  }
}

/** The first validation error in the answers so far; null if there is none. */
export function findFirstInitAnswerError(answers: InitWizardAnswers, renderers: readonly Renderer[]): Problem | null {
  const complete = answers.nodes.length === 0 ? { ...answers, nodes: [placeholderNode] } : answers
  const sources = Object.entries(generateNewLabYamlFiles(complete, renderers)).map(([path, text]) => ({ path, text }))
  return parseAndValidateLab(sources, 'lab', renderers).problems.find(({ severity }) => severity === 'error') ?? null
}

/** Used until the first node is entered, because the port cannot be validated without a node. */
const placeholderNode: InitWizardNode = { name: 'node', addresses: ['192.0.2.1/24'], gateways: [] }

function toYaml(path: string, value: object): string {
  const kind = classifyLabFile(path)
  // A path that is not a lab file gets no schema definition here. Validation rejects it later.
  return formatYamlWithSchemaHeader(value, relativeSchemaPath(path), kind.kind === 'definition' ? kind.def : '')
}

function relativeSchemaPath(path: string): string {
  return `${'../'.repeat(path.split('/').length)}node_modules/quorate/lab.schema.json`
}

/** The bridge to which each platform's installer adds the port. */
const installerBridges = new Map([['proxmox', 'vmbr0']])

function baseFiles(answers: InitWizardAnswers): Files<object> {
  const { name, domain, platform, nodes, shape, installed } = answers
  const management = managementNetwork(answers)
  const bridge = installed === undefined ? installerBridges.get(platform) : installed.bridge
  const { mtu = 1500, sshUser: user = 'root', sshPort: port = 22 } = installed ?? {}
  const subnets = listNodeSubnets(nodes).filter(
    (subnet, index, all) => !all.slice(0, index).some((earlier) => doSubnetsOverlap(subnet, earlier)),
  )
  const gateways = shape === 'lan' ? chooseLanGateways(nodes, subnets) : []
  const network = {
    title: shape === 'lan' ? 'LAN' : 'Management network',
    carrier: 'physical',
    ...(shape === 'lan' && { subnets }),
    ...(gateways.length > 0 && { gateway: scalarOrList(gateways) }),
    ...(bridge && { bridge }),
    ...(mtu !== 1500 && { mtu }),
  }
  return {
    [labFile]: {
      name,
      domain,
      platform,
      debian: chooseLabDebianRelease(answers),
      packages: 'install',
      management: { network: management, ...(user !== 'root' && { user }), ...(port !== 22 && { port }) },
      format: currentLabFormatVersion,
    },
    [networksFile]: { [management]: network },
  }
}

/** One of the nodes' gateways per address family, for the guests. One that was entered or read wins over a guess. */
function chooseLanGateways(nodes: readonly InitWizardNode[], subnets: readonly string[]): readonly string[] {
  const gateways = [...nodes.filter(({ isGatewayGuessed }) => isGatewayGuessed !== true), ...nodes]
    .flatMap((node) => node.gateways)
    .filter((ip) => parseIpAddress(ip) !== null && [...subnets, 'fe80::/10'].some((subnet) => isIpInSubnet(ip, subnet)))
  return [4, 6].flatMap((family) => gateways.find((ip) => parseIpAddress(ip)?.family === family) ?? [])
}

function nodeFiles(answers: InitWizardAnswers): Files<object> {
  const { nodes, vpn } = answers
  const guests = routedGuestSubnet(answers)
  const taken = new Set(guests === null ? [] : [routerAddress(guests)])
  const allocateAddress = (network: string, subnet: string | null) => {
    const address = subnet === null ? null : nextFreeIpInSubnet(subnet, taken)
    if (address === null) return {}
    taken.add(address)
    return { [network]: address }
  }
  const labRelease = chooseLabDebianRelease(answers)
  const entries = nodes.map(({ name, addresses, gateways, memory, debian, port = answers.port }, index) => {
    const gateway = gateways.length === 0 ? {} : { gateway: scalarOrList(gateways) }
    const attachment = { port, address: scalarOrList(addresses), ...gateway }
    const attachments = {
      [managementNetwork(answers)]: attachment,
      ...allocateAddress(clusterNetwork, vpn),
      ...allocateAddress(guestNetwork, guests),
    }
    const release = debian !== undefined && debian !== labRelease && { debian }
    return [
      `nodes/${name}.yaml`,
      { id: index + 1, ...release, ...(memory && { memory }), addresses: attachments },
    ] as const
  })
  return Object.fromEntries(entries)
}

/** The subnet's first address, by convention. */
function routerAddress(subnet: string): string {
  return nextFreeIpInSubnet(subnet, new Set()) ?? ''
}

/** A single value is written as a scalar, as it would be by hand. */
function scalarOrList(values: readonly string[]): string | readonly string[] {
  return values.length === 1 ? values[0]! : values
}

function addVpns(files: Files<object>, answers: InitWizardAnswers, renderers: readonly Renderer[]): Files<object> {
  const carrier = renderers.find(({ carrying }) => carrying !== undefined)
  if (carrier?.carrying === undefined) throw new Error('no service in the registry provides a VPN')
  const clusterCarrier = renderers.find(({ service }) => service === answers.carrier) ?? carrier
  const file = ({ service, carrying }: Renderer, [first, ...others]: readonly string[]) =>
    first === undefined
      ? {}
      : { [`services/${service}.yaml`]: carrying?.(first, publicNetwork, others, hasDetours(answers)) as object }
  // The lower MTU leaves room for the VPN's encapsulation overhead on the internet. IPv6 needs 1280.
  const mtu = Math.max(1280, Math.min(1400, (answers.installed?.mtu ?? 1500) - 80))
  const { vpn, guests } = answers
  const network = { title: 'Cluster network', carrier: clusterCarrier.service, subnets: [vpn], mtu }
  const cluster = vpn === null ? {} : { [clusterNetwork]: network }
  const more = guests === null ? {} : { [guestNetwork]: guestNetworkDefinition(carrier.service, guests, mtu) }
  return {
    ...files,
    [networksFile]: { ...files[networksFile], ...cluster, ...more },
    ...file(clusterCarrier, Object.keys(cluster)),
    ...file(carrier, [...(clusterCarrier === carrier ? Object.keys(cluster) : []), ...Object.keys(more)]),
  }
}

function guestNetworkDefinition(carrier: string, subnet: string, mtu: number) {
  const title = 'Guest network'
  return { title, carrier, subnets: [subnet], bridge: 'vmbr1', mtu, router: routerAddress(subnet) }
}

/** The service files that route guests to the internet. */
function routerFiles(answers: InitWizardAnswers, renderers: readonly Renderer[]): Files<string> {
  const names = answers.nodes.map(({ name }) => name)
  const all = renderers.flatMap(({ service, routing }) => {
    if (routing === undefined) return []
    const { service: content, files = {} } = routing(guestNetwork, publicNetwork, names, hasDetours(answers))
    const extraFiles = Object.entries(files).map(([path, text]) => [`files/${path}`, text] as const)
    const path = `services/${service}.yaml`
    return [[path, toYaml(path, content as object)] as const, ...extraFiles]
  })
  return Object.fromEntries(all)
}

/** The service files that are needed to create guests and to select the nodes' package repository. */
function platformFiles(answers: InitWizardAnswers, renderers: readonly Renderer[]): Files<object> {
  const { platform, repository, guests, storage } = answers
  if (guests === null && repository === undefined && storage === undefined) return {}
  // Leaves more than half of a gigabit link to corosync and the guests.
  const bandwidth = answers.shape === 'lan' ? { datacenter: { bandwidth: 50 } } : {}
  const files = renderers.flatMap(({ service, hosting }) => {
    const content = hosting?.(platform as Platform, repository, chooseLabDebianRelease(answers)) ?? null
    return content === null
      ? []
      : [
          [
            `services/${service}.yaml`,
            { ...(content as object), ...bandwidth, ...storageDefinitions(answers) },
          ] as const,
        ]
  })
  return Object.fromEntries(files)
}

/** Declares the storages as existing, so that guests use them by default and quorate never rewrites their entries. */
function storageDefinitions({ nodes, storage }: InitWizardAnswers): object {
  const used = nodes.flatMap(({ name, storages = [] }) =>
    [...(storage === undefined ? [] : [storage]), ...storages.filter(({ id }) => id !== storage?.id)].map((own) => ({
      ...own,
      node: name,
    })),
  )
  const entries = used.map(({ id, type, content }) => {
    const names = used.filter((other) => other.id === id).map(({ node }) => node)
    const restriction = names.length < nodes.length ? { nodes: names } : {}
    return [id, { existing: type, content, ...restriction }] as const
  })
  return entries.length === 0 ? {} : { storage: Object.fromEntries(entries) }
}

function exampleGuestFile(answers: InitWizardAnswers): Files<string> {
  const address = chooseExampleGuestAddress(answers)
  if (address === null) return {}
  const network = answers.shape === 'lan' ? managementNetwork(answers) : guestNetwork
  const schema = relativeSchemaPath(exampleGuestPath)
  const second = isProxmoxPlatform(answers.platform) ? chooseExampleGuestAddress(answers, address) : null
  return {
    [exampleGuestPath]: formatExampleGuest(answers, address, network, schema),
    ...(second === null ? {} : { [exampleVmPath]: formatExampleVm(answers, second, network, schema) }),
  }
}

/**
 * A cluster is created for three or more nodes, or for two with a quorum device, because such a cluster survives the
 * loss of a node. Cluster traffic uses the VPN and falls back to the underlying network, which is unaffected if the VPN
 * daemon fails.
 */
function clusterFile(answers: InitWizardAnswers, renderers: readonly Renderer[]): Files<object> {
  const { name, nodes, vpn, witness } = answers
  const management = managementNetwork(answers)
  const networks = [...(vpn === null ? [] : [clusterNetwork]), ...(haveSameAddressFamily(nodes) ? [management] : [])]
  if (nodes.length + (witness === null ? 0 : 1) < 3 || networks.length === 0) return {}
  const cluster = renderers.find(({ clustering }) => clustering !== undefined)
  if (cluster?.clustering === undefined) throw new Error('no service in the registry creates a cluster')
  const login = answers.witnessUser === undefined ? {} : { ssh: { user: answers.witnessUser } }
  const vote = witness === null ? null : { host: witness, network: management, ...login }
  return {
    [`services/${cluster.service}.yaml`]: cluster.clustering(name, networks, vote, hasDetours(answers)) as object,
  }
}

/** Whether the VPN between the nodes can reroute traffic through a third node. */
function hasDetours({ nodes, vpn }: InitWizardAnswers): boolean {
  return vpn !== null && nodes.length > 2
}

/** Whether the nodes' first addresses are all IPv4 or all IPv6. A cluster link cannot mix the two. */
function haveSameAddressFamily(nodes: readonly InitWizardNode[]): boolean {
  return new Set(nodes.map(({ addresses: [first = ''] }) => parseIpAddress(first)?.family)).size === 1
}
