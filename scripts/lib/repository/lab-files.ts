/**
 * Generates the definition of a new lab: its nodes, their management network and cluster, and optionally a VPN between
 * them and a guest network that they route.
 */
import {
  networksFile,
  labFile,
  newestDebianRelease,
  type Platform,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { ipFromBigInt, nextFreeIpInSubnet, usableIpRangeOfSubnet, parseIpAddress } from '../definition/ip-address.ts'
import { parseAndValidateLab } from '../definition/definition.ts'
import { classifyLabFile } from '../definition/file-kind.ts'
import { currentLabFormatVersion } from '../definition/format-migrations.ts'
import type { Problem } from '../definition/problem.ts'
import { formatYamlWithSchemaHeader } from '../definition/yaml/format-yaml.ts'
import type { InitWizardAnswers, InitWizardNode } from './answers.ts'

/** Keyed by path relative to the lab's folder. */
type Files<Content> = Readonly<Record<string, Content>>

const [management, clusterNetwork, guestNetwork] = ['public', 'cluster', 'services']

/** Each file refers to the schema of the quorate package that is installed next to the lab's folder. */
export function generateNewLabYamlFiles(answers: InitWizardAnswers, renderers: readonly Renderer[]): Files<string> {
  const files = { ...baseFiles(answers), ...nodeFiles(answers) }
  const connected = answers.vpn === null ? files : addVpn(files, answers, answers.vpn, renderers)
  const all = { ...connected, ...clusterFile(answers, renderers), ...platformFiles(answers, renderers) }
  const definitions = Object.entries(all).map(([path, value]) => [path, toYaml(path, value)] as const)
  return { ...Object.fromEntries(definitions), ...(answers.guests === null ? {} : routerFiles(answers, renderers)) }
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

function baseFiles({ name, domain, platform }: InitWizardAnswers): Files<object> {
  const bridge = installerBridges.get(platform)
  const network = { title: 'Management network', carrier: 'physical', ...(bridge && { bridge }) }
  return {
    [labFile]: {
      name,
      domain,
      platform,
      debian: newestDebianRelease,
      packages: 'install',
      management: { network: management },
      format: currentLabFormatVersion,
    },
    [networksFile]: { [management]: network },
  }
}

function nodeFiles({ nodes, port, vpn, guests }: InitWizardAnswers): Files<object> {
  const taken = new Set(guests === null ? [] : [routerAddress(guests)])
  const allocateAddress = (network: string, subnet: string | null) => {
    const address = subnet === null ? null : nextFreeIpInSubnet(subnet, taken)
    if (address === null) return {}
    taken.add(address)
    return { [network]: address }
  }
  const entries = nodes.map(({ name, addresses, gateways }, index) => {
    const gateway = gateways.length === 0 ? {} : { gateway: scalarOrList(gateways) }
    const attachment = { port, address: scalarOrList(addresses), ...gateway }
    const attachments = {
      [management]: attachment,
      ...allocateAddress(clusterNetwork, vpn),
      ...allocateAddress(guestNetwork, guests),
    }
    return [`nodes/${name}.yaml`, { id: index + 1, addresses: attachments }] as const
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

function addVpn(
  files: Files<object>,
  answers: InitWizardAnswers,
  subnet: string,
  renderers: readonly Renderer[],
): Files<object> {
  const carrier = renderers.find(({ carrying }) => carrying !== undefined)
  if (carrier?.carrying === undefined) throw new Error('no service in the registry provides a VPN')
  const clusterCarrier = renderers.find(({ service }) => service === answers.carrier) ?? carrier
  const file = ({ service, carrying }: Renderer, [first, ...others]: readonly string[]) =>
    first === undefined
      ? {}
      : { [`services/${service}.yaml`]: carrying?.(first, management, others, hasDetours(answers)) as object }
  // The lower MTU leaves room for the VPN's encapsulation overhead on the internet.
  const network = { title: 'Cluster network', carrier: clusterCarrier.service, subnets: [subnet], mtu: 1400 }
  const { guests } = answers
  const more = guests === null ? {} : { [guestNetwork]: guestNetworkDefinition(carrier.service, guests) }
  return {
    ...files,
    [networksFile]: { ...files[networksFile], [clusterNetwork]: network, ...more },
    ...file(clusterCarrier, [clusterNetwork]),
    ...file(carrier, [...(clusterCarrier === carrier ? [clusterNetwork] : []), ...Object.keys(more)]),
  }
}

function guestNetworkDefinition(carrier: string, subnet: string) {
  const title = 'Guest network'
  return { title, carrier, subnets: [subnet], bridge: 'vmbr1', mtu: 1400, router: routerAddress(subnet) }
}

/** The service files that route guests to the internet, and an example guest. */
function routerFiles(answers: InitWizardAnswers, renderers: readonly Renderer[]): Files<string> {
  const { nodes, guests } = answers
  const names = nodes.map(({ name }) => name)
  const all = renderers.flatMap(({ service, routing }) => {
    if (routing === undefined) return []
    const { service: content, files = {} } = routing(guestNetwork, management, names, hasDetours(answers))
    const extraFiles = Object.entries(files).map(([path, text]) => [`files/${path}`, text] as const)
    const path = `services/${service}.yaml`
    return [[path, toYaml(path, content as object)] as const, ...extraFiles]
  })
  return { ...Object.fromEntries(all), [exampleGuest]: guestExample(names[0] ?? '', guests ?? '') }
}

/** The service files that are needed to create guests and to select the nodes' package repository. */
function platformFiles(
  { platform, repository, guests }: InitWizardAnswers,
  renderers: readonly Renderer[],
): Files<object> {
  if (guests === null && repository === undefined) return {}
  const files = renderers.flatMap(({ service, hosting }) => {
    const content = hosting?.(platform as Platform, repository) ?? null
    return content === null ? [] : [[`services/${service}.yaml`, content as object] as const]
  })
  return Object.fromEntries(files)
}

const exampleGuest = 'guests/wiki.yaml'

/** Entirely commented out, so that the new lab has no guest yet. */
function guestExample(node: string, subnet: string): string {
  const { first } = usableIpRangeOfSubnet(subnet)
  return `# yaml-language-server: $schema=${relativeSchemaPath(exampleGuest)}#/$defs/guest
# An example container with a NIC on vmbr1. The file name is the guest's name.
# To have the next deployment create it, uncomment the settings below, then run: npx --no-install quorate check
#
# title: The wiki
# type: lxc
# vmid: 110
# node: ${node}
# addresses:
#   ${guestNetwork}: ${ipFromBigInt(4, first + 19n)}
# create: {}
#
# Next: lab/services/haproxy.yaml forwards traffic to guests, and lab/services/dnsmasq.yaml provides DNS and DHCP.
# For examples, run "npx --no-install quorate explain haproxy" and "npx --no-install quorate explain dnsmasq".
`
}

/**
 * A cluster is created for three or more nodes, or for two with a quorum device, because such a cluster survives the
 * loss of a node. Cluster traffic uses the VPN and falls back to the underlying network, which is unaffected if the VPN
 * daemon fails.
 */
function clusterFile(answers: InitWizardAnswers, renderers: readonly Renderer[]): Files<object> {
  const { name, nodes, vpn, witness } = answers
  const networks = [...(vpn === null ? [] : [clusterNetwork]), ...(haveSameAddressFamily(nodes) ? [management] : [])]
  if (nodes.length + (witness === null ? 0 : 1) < 3 || networks.length === 0) return {}
  const cluster = renderers.find(({ clustering }) => clustering !== undefined)
  if (cluster?.clustering === undefined) throw new Error('no service in the registry creates a cluster')
  const vote = witness === null ? null : { host: witness, network: management }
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
