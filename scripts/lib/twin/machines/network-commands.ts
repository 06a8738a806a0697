/** Generates the commands that build a twin's network, mostly as ordered `ip -batch` lines. Pure. */
import type { TwinGuestPort, TwinNodeWiring, TwinTestClient, TwinTopology } from './topology.ts'

/**
 * Namespaces that belong to no machine have a dot in their name. Machine namespaces are named after hosts, which have
 * no dots.
 */
export const wanNamespace = 'wan.'
export function testClientNamespace(network: string): string {
  return `visit.${network}`
}

/**
 * Creates the simulated internet: one bridge per segment with the provider's gateways, and a routed link to the runner.
 * Run these in the runner's namespace.
 */
export function wanSetupCommands({ segments, runner, beyond }: TwinTopology): readonly string[] {
  return [
    'link set lo up',
    `netns add ${wanNamespace}`,
    `-n ${wanNamespace} link set lo up`,
    `-n ${wanNamespace} addr add ${beyond}/32 dev lo`,
    `link add up0 type veth peer name runner netns ${wanNamespace}`,
    ...runner.addresses.map((address) => `addr add ${address} dev up0${nodad(address)}`),
    'link set up0 up',
    ...runner.gateways.map((address) => `-n ${wanNamespace} addr add ${address} dev runner${nodad(address)}`),
    `-n ${wanNamespace} link set runner up`,
    ...runner.gateways.map((address) => `route add default via ${stripPrefix(address)} dev up0`),
    ...segments.flatMap(({ gateways }, index) => [
      `-n ${wanNamespace} link add s${index} type bridge`,
      ...gateways.map((address) => `-n ${wanNamespace} addr add ${address} dev s${index}${nodad(address)}`),
      `-n ${wanNamespace} link set s${index} up`,
    ]),
  ]
}

/** Creates a node's network namespace and connects its ports. */
export function nodeNetworkCommands(node: TwinNodeWiring): readonly string[] {
  return [
    `netns add ${node.name}`,
    `-n ${node.name} link set lo up`,
    ...node.cables.flatMap((_, index) => connectPortCommands(node, index)),
  ]
}

/**
 * Returns the tc-netem(8) argument lists that apply the lab's latency and packet loss to both ends of a node's links.
 */
export function netemCommands({ name, cables }: TwinNodeWiring): readonly (readonly string[])[] {
  return cables.flatMap(({ port, line }, index) => {
    if (line === null) return []
    const { latencyMs, lossPercent } = line
    const ends = [
      { namespace: wanNamespace, device: wanPortName(name, index) },
      { namespace: name, device: port },
    ]
    const netem = ['root', 'netem', 'delay', `${latencyMs}ms`, 'loss', `${lossPercent}%`]
    return ends.map(({ namespace, device }) => ['tc', '-n', namespace, 'qdisc', 'add', 'dev', device, ...netem])
  })
}

/** Deletes the links first, because the namespace may be destroyed only some time later. */
export function nodeTeardownCommands({ name, cables }: TwinNodeWiring): readonly string[] {
  return [...cables.map((_, index) => `-n ${wanNamespace} link del ${wanPortName(name, index)}`), `netns del ${name}`]
}

/** Takes all physical links of a node down or up, as if its cables were unplugged or plugged in. */
export function uplinkStateCommands({ name, cables }: TwinNodeWiring, state: 'down' | 'up'): readonly string[] {
  return cables.map((_, index) => `-n ${wanNamespace} link set ${wanPortName(name, index)} ${state}`)
}

/**
 * The state of the link between two nodes: working ('whole'), dropping packets ('silent'), or rejected by a router
 * ('refused').
 */
export type TwinLinkState = 'whole' | 'silent' | 'refused'

/**
 * Switches a link from 'whole' to a broken state, or back. Between nodes on the same switch, packets are always
 * dropped, because there is no router to reject them.
 */
export function linkStateCommands(
  one: TwinNodeWiring,
  other: TwinNodeWiring,
  from: TwinLinkState,
  to: TwinLinkState,
): readonly string[] {
  const [verb, state] = to === 'whole' ? (['del', from] as const) : (['add', to] as const)
  const action = state === 'refused' ? 'prohibit' : 'blackhole'
  const addresses = ({ cables }: TwinNodeWiring) => cables.flatMap((cable) => cable.addresses)
  const directions = addresses(one).flatMap((a) =>
    addresses(other).flatMap((b) => (a.family === b.family ? [[a, b] as const, [b, a] as const] : [])),
  )
  const shared = one.cables.flatMap(({ segment }, index) => {
    const otherIndex = other.cables.findIndex((cable) => cable.segment === segment)
    return otherIndex === -1 ? [] : [wanPortName(one.name, index), wanPortName(other.name, otherIndex)]
  })
  return [
    ...directions.map(
      ([a, b]) => `${a.family === 6 ? '-6 ' : ''}-n ${wanNamespace} rule ${verb} from ${a.ip} to ${b.ip} ${action}`,
    ),
    ...shared.map(
      (port) => `-n ${wanNamespace} link set ${port} type bridge_slave isolated ${to === 'whole' ? 'off' : 'on'}`,
    ),
  ]
}

function connectPortCommands({ name, cables }: TwinNodeWiring, index: number): readonly string[] {
  const cable = cables[index]
  if (cable === undefined) return []
  return [
    `-n ${wanNamespace} link add ${wanPortName(name, index)} type veth peer name ${cable.port} netns ${name}`,
    `-n ${wanNamespace} link set ${wanPortName(name, index)} master s${cable.segment}`,
    `-n ${wanNamespace} link set ${wanPortName(name, index)} up`,
  ]
}

/** The name of a link's WAN end. It is hashed to fit in 15 bytes for any node name. */
function wanPortName(name: string, index: number): string {
  let hash = 0
  for (const character of name) hash = (hash * 31 + (character.codePointAt(0) ?? 0)) >>> 0
  return `w${index}.${hash.toString(36)}`
}

/** Creates an empty network namespace for a guest or a test client. */
export function createNetnsCommands(name: string): readonly string[] {
  return [`netns add ${name}`, `-n ${name} link set lo up`]
}

/** Connects a guest's port to a bridge on its node. */
export function connectGuestCommands(name: string, node: string, port: TwinGuestPort): readonly string[] {
  const mtu = port.mtu === null ? '' : ` mtu ${port.mtu}`
  return [
    `-n ${node} link add ${port.peer}${mtu} type veth peer name ${port.port}${mtu} netns ${name}`,
    `-n ${node} link set ${port.peer} master ${port.bridge}`,
    `-n ${node} link set ${port.peer} up`,
  ]
}

/** Connects a test client to a bridge and configures its address. */
export function connectTestClientCommands(
  { network, node, bridge, address, gateways, mtu }: TwinTestClient,
  index: number,
): readonly string[] {
  const name = testClientNamespace(network)
  const size = mtu === null ? '' : ` mtu ${mtu}`
  // Keep the MAC address when the client moves, because other hosts have it cached.
  const mac = `02:71:75:6f:76:${index.toString(16).padStart(2, '0')}`
  return [
    `-n ${node} link add vvisit${index}${size} type veth peer name eth0 address ${mac}${size} netns ${name}`,
    `-n ${node} link set vvisit${index} master ${bridge}`,
    `-n ${node} link set vvisit${index} up`,
    `-n ${name} link set eth0 up`,
    `-n ${name} addr add ${address} dev eth0`,
    ...gateways.map((gateway) => `-n ${name} route add default via ${gateway} dev eth0`),
  ]
}

/**
 * Deletes the link from the test client's end. The node's end would otherwise last as long as any process remains in
 * the node's namespace.
 */
export function disconnectTestClientCommands({ network }: TwinTestClient): readonly string[] {
  return [`-n ${testClientNamespace(network)} link del eth0`]
}

function nodad(address: string): string {
  return address.includes(':') ? ' nodad' : ''
}

function stripPrefix(address: string): string {
  return address.replace(/\/.*/, '')
}
