/**
 * The definition of a new lab: its nodes, the network they are reached in, a VPN between them where one is wanted, the cluster that they make, and a
 * network for guests, of which they are the router.
 */
import { networksFile, labFile, newestRelease, type Platform, type Renderer } from '../../../renderers/renderer.ts'
import { addressAt, freeAddress, hostRange, readAddress } from '../definition/address.ts'
import { define } from '../definition/definition.ts'
import { fileKind } from '../definition/file-kind.ts'
import { newestFormat } from '../definition/format.ts'
import type { Problem } from '../definition/problem.ts'
import { yamlWithSchema } from '../definition/yaml/yaml-text.ts'
import type { Answers, NewNode } from './answers.ts'

/** By path relative to the lab's folder. */
type Files<Content> = Readonly<Record<string, Content>>

const [management, between, forGuests] = ['public', 'cluster', 'services']

/** Each file names the schema of the quorate that is installed beside the lab's folder. */
export function labFiles(answers: Answers, renderers: readonly Renderer[]): Files<string> {
  const files = { ...baseFiles(answers), ...nodeFiles(answers) }
  const connected = answers.vpn === null ? files : withVpn(files, answers, answers.vpn, renderers)
  const all = { ...connected, ...clusterFile(answers, renderers), ...platformFiles(answers, renderers) }
  const definitions = Object.entries(all).map(([path, value]) => [path, written(path, value)] as const)
  return { ...Object.fromEntries(definitions), ...(answers.guests === null ? {} : routerFiles(answers, renderers)) }
}

/** The first error in what was answered so far; null where there is none. */
export function firstMistake(answers: Answers, renderers: readonly Renderer[]): Problem | null {
  const whole = answers.nodes.length === 0 ? { ...answers, nodes: [anyNode] } : answers
  const sources = Object.entries(labFiles(whole, renderers)).map(([path, text]) => ({ path, text }))
  return define(sources, 'lab', renderers).problems.find(({ severity }) => severity === 'error') ?? null
}

/** Stands in for those that are still to come: without one, nothing would look at their port. */
const anyNode: NewNode = { name: 'node', addresses: ['192.0.2.1/24'], gateways: [] }

function written(path: string, value: object): string {
  const kind = fileKind(path)
  // A name that makes it no file of a lab is refused by the lab's rules.
  return yamlWithSchema(value, schemaFrom(path), kind.kind === 'definition' ? kind.def : '')
}

function schemaFrom(path: string): string {
  return `${'../'.repeat(path.split('/').length)}node_modules/quorate/lab.schema.json`
}

/** By platform, the bridge that its installer puts the port into. */
const bridges = new Map([['proxmox', 'vmbr0']])

function baseFiles({ name, domain, platform }: Answers): Files<object> {
  const bridge = bridges.get(platform)
  const network = { title: 'Where the nodes are reached', carrier: 'physical', ...(bridge && { bridge }) }
  return {
    [labFile]: {
      name,
      domain,
      platform,
      debian: newestRelease,
      packages: 'install',
      management: { network: management },
      format: newestFormat,
    },
    [networksFile]: { [management]: network },
  }
}

function nodeFiles({ nodes, port, vpn, guests }: Answers): Files<object> {
  const taken = new Set(guests === null ? [] : [routerIn(guests)])
  const nextIn = (network: string, subnet: string | null) => {
    const own = subnet === null ? null : freeAddress(subnet, taken)
    if (own === null) return {}
    taken.add(own)
    return { [network]: own }
  }
  const entries = nodes.map(({ name, addresses, gateways }, index) => {
    const gateway = gateways.length === 0 ? {} : { gateway: alone(gateways) }
    const attachment = { port, address: alone(addresses), ...gateway }
    const attachments = { [management]: attachment, ...nextIn(between, vpn), ...nextIn(forGuests, guests) }
    return [`nodes/${name}.yaml`, { id: index + 1, addresses: attachments }] as const
  })
  return Object.fromEntries(entries)
}

/** The subnet's first address, where people look for it. */
function routerIn(subnet: string): string {
  return freeAddress(subnet, new Set()) ?? ''
}

/** As a person writes it. */
function alone(values: readonly string[]): string | readonly string[] {
  return values.length === 1 ? values[0]! : values
}

function withVpn(
  files: Files<object>,
  answers: Answers,
  subnet: string,
  renderers: readonly Renderer[],
): Files<object> {
  const carrier = renderers.find(({ carrying }) => carrying !== undefined)
  if (carrier?.carrying === undefined) throw new Error('no service of the registry carries a network')
  const own = renderers.find(({ service }) => service === answers.carrier) ?? carrier
  const file = ({ service, carrying }: Renderer, [first, ...others]: readonly string[]) =>
    first === undefined
      ? {}
      : { [`services/${service}.yaml`]: carrying?.(first, management, others, hasDetours(answers)) as object }
  // Smaller packets leave room for what a VPN adds on their way through the internet.
  const network = { title: 'The nodes among themselves', carrier: own.service, subnets: [subnet], mtu: 1400 }
  const { guests } = answers
  const more = guests === null ? {} : { [forGuests]: guestsNetwork(carrier.service, guests) }
  return {
    ...files,
    [networksFile]: { ...files[networksFile], [between]: network, ...more },
    ...file(own, [between]),
    ...file(carrier, [...(own === carrier ? [between] : []), ...Object.keys(more)]),
  }
}

function guestsNetwork(carrier: string, subnet: string) {
  const title = 'Guests, and what they use'
  return { title, carrier, subnets: [subnet], bridge: 'vmbr1', mtu: 1400, router: routerIn(subnet) }
}

/** Whatever it takes to lead guests to the internet, and a guest to begin with. */
function routerFiles(answers: Answers, renderers: readonly Renderer[]): Files<string> {
  const { nodes, guests } = answers
  const names = nodes.map(({ name }) => name)
  const all = renderers.flatMap(({ service, routing }) => {
    if (routing === undefined) return []
    const { service: content, files = {} } = routing(forGuests, management, names, hasDetours(answers))
    const own = Object.entries(files).map(([path, text]) => [`files/${path}`, text] as const)
    const path = `services/${service}.yaml`
    return [[path, written(path, content as object)] as const, ...own]
  })
  return { ...Object.fromEntries(all), [exampleGuest]: guestExample(names[0] ?? '', guests ?? '') }
}

/** What it takes to create guests, and to choose the nodes' package repository. */
function platformFiles({ platform, repository, guests }: Answers, renderers: readonly Renderer[]): Files<object> {
  if (guests === null && repository === undefined) return {}
  const files = renderers.flatMap(({ service, hosting }) => {
    const content = hosting?.(platform as Platform, repository) ?? null
    return content === null ? [] : [[`services/${service}.yaml`, content as object] as const]
  })
  return Object.fromEntries(files)
}

const exampleGuest = 'guests/wiki.yaml'

/** All of it is a comment: no guest is there yet. */
function guestExample(node: string, subnet: string): string {
  const { first } = hostRange(subnet)
  return `# yaml-language-server: $schema=${schemaFrom(exampleGuest)}#/$defs/guest
# A container that the next deployment makes, with its network card on vmbr1. The file's name is the guest's name.
# To use it, remove "# " from the lines below, then run: npx quorate check
#
# title: The wiki
# type: lxc
# vmid: 110
# node: ${node}
# addresses:
#   ${forGuests}: ${addressAt(4, first + 19n)}
# create: {}
#
# Next: lab/services/haproxy.yaml brings visitors to it, lab/services/dnsmasq.yaml gives guests names and addresses.
# "npx quorate explain haproxy" shows an example of each.
`
}

/**
 * Three nodes, or two with a witness, can lose one. Their cluster's own traffic has the VPN, and where that is down the network beneath it, which does not
 * fail together with the VPN's daemon.
 */
function clusterFile(answers: Answers, renderers: readonly Renderer[]): Files<object> {
  const { name, nodes, vpn, witness } = answers
  const networks = [...(vpn === null ? [] : [between]), ...(areOfOneFamily(nodes) ? [management] : [])]
  if (nodes.length + (witness === null ? 0 : 1) < 3 || networks.length === 0) return {}
  const cluster = renderers.find(({ clustering }) => clustering !== undefined)
  if (cluster?.clustering === undefined) throw new Error('no service of the registry makes a cluster of the nodes')
  const vote = witness === null ? null : { host: witness, network: management }
  return {
    [`services/${cluster.service}.yaml`]: cluster.clustering(name, networks, vote, hasDetours(answers)) as object,
  }
}

/** In the VPN between the nodes, packets that cannot go from one to another go by way of a third. */
function hasDetours({ nodes, vpn }: Answers): boolean {
  return vpn !== null && nodes.length > 2
}

/** Whether the first address of each is IPv4, or of each IPv6: a link that has both is none. */
function areOfOneFamily(nodes: readonly NewNode[]): boolean {
  return new Set(nodes.map(({ addresses: [first = ''] }) => readAddress(first)?.family)).size === 1
}
