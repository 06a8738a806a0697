/**
 * Generates the definition of a new lab: its nodes, their management network and cluster, and optionally a VPN between
 * them and a guest network that they route. On a LAN, the nodes keep the network configuration of their installer.
 */
import { networksFile, labFile, type Platform, type Renderer } from '../../../renderers/renderer.ts'
import { subnetsOverlap, nextFreeIpInSubnet, parseIpAddress } from '../../../renderers/shared/network/subnet.ts'
import { classifyLabFile } from '../definition/file-kind.ts'
import { currentLabFormatVersion } from '../definition/format-migrations.ts'
import { formatYamlWithSchemaHeader } from '../definition/yaml/format-yaml.ts'
import { chooseLanGateways, lanNetworkName, listNodeSubnets } from '../inventory/networks/lan.ts'
import { mapValues, unique, filterValues } from '../../../renderers/shared/collections.ts'
import {
  chooseLabDebianRelease,
  isProxmoxPlatform,
  needsFirewall,
  type InitAnswers,
  type InitWizardNode,
  type InitWizardStorage,
} from './answers.ts'
import { exampleGuestFiles, exampleGuestPath, locateExampleGuests } from './example-guests.ts'

/** Keyed by path relative to the lab's folder. */
type Files<Content> = Record<string, Content>

const [publicNetwork, clusterNetwork, guestNetwork] = ['public', 'cluster', 'services']

function managementNetwork({ shape }: InitAnswers): string {
  return shape === 'lan' ? lanNetworkName : publicNetwork
}

/** The subnet of a guest network that the nodes carry and route; null if there is none. */
function routedGuestSubnet({ shape, guests }: InitAnswers): string | null {
  return shape === 'lan' ? null : guests
}

/** Each file refers to the schema of the quorate package that is installed next to the lab's folder. */
export function generateNewLabYamlFiles(answers: InitAnswers, renderers: readonly Renderer[]): Files<string> {
  const definitions = { ...baseFiles(answers), ...nodeFiles(answers) }
  const isRouted = routedGuestSubnet(answers) !== null
  if (answers.vpn !== null || isRouted) addVpns(definitions, answers, renderers)
  const all = { ...definitions, ...clusterFile(answers, renderers), ...platformFiles(answers, renderers) }
  const network = answers.shape === 'lan' ? managementNetwork(answers) : guestNetwork
  return {
    ...mapValues(all, (value, path) => toYaml(path, value)),
    ...(isRouted ? routerFiles(answers, renderers) : {}),
    ...firewallFile(answers, renderers),
    ...exampleGuestFiles(locateExampleGuests(answers), network, relativeSchemaPath(exampleGuestPath)),
  }
}

function toYaml(path: string, value: object): string {
  const kind = classifyLabFile(path)
  // A path that is not a lab file gets no schema definition here. Validation rejects it later.
  return formatYamlWithSchemaHeader(value, relativeSchemaPath(path), kind.kind === 'definition' ? kind.def : '')
}

/** `path` is a file in the lab's folder. */
export function relativeSchemaPath(path: string): string {
  return `${'../'.repeat(path.split('/').length)}node_modules/quorate/lab.schema.json`
}

/** The bridge to which each platform's installer adds the port. */
const installerBridges = new Map([['proxmox', 'vmbr0']])

function baseFiles(answers: InitAnswers): Files<object> {
  const { name, domain, platform, nodes, shape, installed } = answers
  const management = managementNetwork(answers)
  const bridge = installed === undefined ? installerBridges.get(platform) : installed.bridge
  const { mtu = 1500, sshUser: user = 'root', sshPort: port = 22 } = installed ?? {}
  const subnets = listNodeSubnets(nodes).filter(
    (subnet, index, all) => !all.slice(0, index).some((earlier) => subnetsOverlap(subnet, earlier)),
  )
  const gateways = shape === 'lan' ? chooseLanGateways(listNodeGateways(nodes), subnets) : []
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

/** A gateway that was entered or read comes before a guess. */
function listNodeGateways(nodes: readonly InitWizardNode[]): readonly string[] {
  const certain = nodes.filter(({ isGatewayGuessed }) => isGatewayGuessed !== true)
  return [...certain, ...nodes].flatMap(({ gateways }) => gateways)
}

function nodeFiles(answers: InitAnswers): Files<object> {
  const guests = routedGuestSubnet(answers)
  const taken = new Set(guests === null ? [] : [routerAddress(guests)])
  const labRelease = chooseLabDebianRelease(answers)
  const files: Files<object> = {}
  for (const [index, node] of answers.nodes.entries()) {
    const { name, gateways, memory, debian = labRelease, port = answers.port } = node
    const gateway = gateways.length > 0 && { gateway: scalarOrList(gateways) }
    const management = { port, address: scalarOrList(node.addresses), ...gateway }
    const addresses: Record<string, unknown> = { [managementNetwork(answers)]: management }
    for (const [network, subnet] of Object.entries({ [clusterNetwork]: answers.vpn, [guestNetwork]: guests })) {
      const address = subnet === null ? null : nextFreeIpInSubnet(subnet, taken)
      if (address === null) continue
      taken.add(address)
      addresses[network] = address
    }
    const release = debian !== labRelease && { debian }
    files[`nodes/${name}.yaml`] = { id: index + 1, ...release, ...(memory && { memory }), addresses }
  }
  return files
}

function addVpns(files: Files<object>, answers: InitAnswers, renderers: readonly Renderer[]): void {
  const { vpn, guests } = answers
  const carrier = renderers.find(({ carrying }) => carrying !== undefined)
  if (carrier === undefined) throw new Error('no service in the registry provides a VPN')
  const clusterCarrier = renderers.find(({ service }) => service === answers.carrier) ?? carrier
  // The lower MTU leaves room for the VPN's encapsulation overhead on the internet. IPv6 needs 1280.
  const mtu = Math.max(1280, Math.min(1400, (answers.installed?.mtu ?? 1500) - 80))
  const networks: Record<string, Record<string, unknown>> = {}
  if (vpn !== null)
    networks[clusterNetwork] = { title: 'Cluster network', carrier: clusterCarrier.service, subnets: [vpn], mtu }
  if (guests !== null) {
    const routed = { subnets: [guests], bridge: 'vmbr1', mtu, router: routerAddress(guests) }
    networks[guestNetwork] = { title: 'Guest network', carrier: carrier.service, ...routed }
  }
  files[networksFile] = { ...files[networksFile], ...networks }
  for (const { service, carrying } of unique([clusterCarrier, carrier])) {
    const [first, ...others] = Object.keys(filterValues(networks, (network) => network['carrier'] === service))
    if (first === undefined) continue
    files[`services/${service}.yaml`] = carrying?.(first, publicNetwork, others, hasDetours(answers)) as object
  }
}

/** The subnet's first address, by convention. */
function routerAddress(subnet: string): string {
  return nextFreeIpInSubnet(subnet, new Set()) ?? ''
}

/** A single value is written as a scalar, as it would be by hand. */
function scalarOrList(values: readonly string[]): string | readonly string[] {
  return values.length === 1 ? values[0]! : values
}

/** The service files that route guests to the internet. */
function routerFiles(answers: InitAnswers, renderers: readonly Renderer[]): Files<string> {
  const names = answers.nodes.map(({ name }) => name)
  const files: Files<string> = {}
  for (const { service, routing } of renderers) {
    if (routing === undefined) continue
    const content = routing(guestNetwork, publicNetwork, names, hasDetours(answers))
    const path = `services/${service}.yaml`
    files[path] = toYaml(path, content.service as object)
    for (const [name, text] of Object.entries(content.files ?? {})) files[`files/${name}`] = text
  }
  return files
}

const firewallNotes = `# The nodes accept only SSH from the internet. The lab's services, such as VPNs and HAProxy, open their own ports.
# To reach the web interface, run "ssh -L 8006:localhost:8006 root@NODE", and open https://localhost:8006.
`

/** Guests are left out, because they are in a private network. */
function firewallFile(answers: InitAnswers, renderers: readonly Renderer[]): Files<string> {
  const firewall = renderers.find(({ filtering }) => filtering !== undefined)
  if (firewall === undefined || !needsFirewall(answers)) return {}

  // The nodes may already have a VPN, whose ports the lab does not know.
  const everything = { from: ['nodes'], to: ['nodes'], tcp: ['1-65535'], udp: ['1-65535'], protocols: ['esp', 'gre'] }
  const hasOtherVpn = answers.vpn === null && answers.nodes.length > 1
  const definition = { hosts: ['nodes'], docker: true, ...(hasOtherVpn && { flows: { 'between-nodes': everything } }) }
  const path = `services/${firewall.service}.yaml`
  const notes = isProxmoxPlatform(answers.platform) ? firewallNotes : firewallNotes.replace(/# To reach.*\n/, '')
  return { [path]: toYaml(path, definition).replace('\n', `\n${notes}`) }
}

/** The service files that are needed to create guests and to select the nodes' package repository. */
function platformFiles(answers: InitAnswers, renderers: readonly Renderer[]): Files<object> {
  const { platform, repository, guests, storage } = answers
  if (guests === null && repository === undefined && storage === undefined) return {}
  // Leaves more than half of a gigabit link to corosync and the guests.
  const bandwidth = answers.shape === 'lan' ? { datacenter: { bandwidth: 50 } } : {}
  const files: Files<object> = {}
  for (const { service, hosting } of renderers) {
    const content = hosting?.(platform as Platform, repository, chooseLabDebianRelease(answers)) ?? null
    if (content === null) continue
    files[`services/${service}.yaml`] = { ...(content as object), ...bandwidth, ...storageDefinitions(answers) }
  }
  return files
}

/** Declares the storages as existing, so that guests use them by default and quorate never rewrites their entries. */
function storageDefinitions({ nodes, storage }: InitAnswers): object {
  const uses: (InitWizardStorage & { readonly node: string })[] = []
  for (const { name: node, storages = [] } of nodes) {
    if (storage !== undefined) uses.push({ ...storage, node })
    for (const own of storages) if (own.id !== storage?.id) uses.push({ ...own, node })
  }
  const entries = uses.map(({ id, type, content }) => {
    const names = uses.filter((other) => other.id === id).map(({ node }) => node)
    return [id, { existing: type, content, ...(names.length < nodes.length && { nodes: names }) }] as const
  })
  return entries.length === 0 ? {} : { storage: Object.fromEntries(entries) }
}

/**
 * A cluster is created for three or more nodes, or for two with a quorum device, because such a cluster survives the
 * loss of a node. Cluster traffic uses the VPN and falls back to the underlying network, which is unaffected if the VPN
 * daemon fails.
 */
function clusterFile(answers: InitAnswers, renderers: readonly Renderer[]): Files<object> {
  const { name, nodes, vpn, witness } = answers
  const management = managementNetwork(answers)
  const networks = [...(vpn === null ? [] : [clusterNetwork]), ...(haveSameAddressFamily(nodes) ? [management] : [])]
  if (nodes.length + (witness === null ? 0 : 1) < 3 || networks.length === 0) return {}
  const cluster = renderers.find(({ clustering }) => clustering !== undefined)
  if (cluster?.clustering === undefined) throw new Error('no service in the registry creates a cluster')
  const login = answers.witnessUser === undefined ? {} : { ssh: { user: answers.witnessUser } }
  const vote = witness === null ? null : { host: witness, network: management, ...login }
  const content = cluster.clustering(name, networks, vote, hasDetours(answers))
  return { [`services/${cluster.service}.yaml`]: content as object }
}

/** Whether the VPN between the nodes can reroute traffic through a third node. */
function hasDetours({ nodes, vpn }: InitAnswers): boolean {
  return vpn !== null && nodes.length > 2
}

/** Whether the nodes' first addresses are all IPv4 or all IPv6. A cluster link cannot mix the two. */
function haveSameAddressFamily(nodes: readonly InitWizardNode[]): boolean {
  return new Set(nodes.map(({ addresses: [first = ''] }) => parseIpAddress(first)?.family)).size === 1
}
