/** Generates the commands that build a rehearsal's network, mostly as ordered `ip -batch` lines. Pure. */
import type { TwinGuestNic, TwinNode, TwinClient, TwinTopology } from './topology.ts'

/**
 * Namespaces that belong to no machine have a dot in their name. Machine namespaces are named after hosts, which have
 * no dots.
 */
export const simulatedWanNetnsName = 'wan.'
export function testClientNetnsName(network: string): string {
  return `visit.${network}`
}

/**
 * Creates the simulated internet: one bridge per segment with the provider's gateways, and a routed link to the
 * deployer (the "runner"). Run the commands in the deployer's network namespace.
 */
export function simulatedWanSetupIpCommands({
  segments,
  deployerUplink,
  internetAddress,
}: TwinTopology): readonly string[] {
  return [
    'link set lo up',
    `netns add ${simulatedWanNetnsName}`,
    `-n ${simulatedWanNetnsName} link set lo up`,
    `-n ${simulatedWanNetnsName} addr add ${internetAddress}/32 dev lo`,
    `link add up0 type veth peer name runner netns ${simulatedWanNetnsName}`,
    ...deployerUplink.addresses.map((address) => `addr add ${address} dev up0${nodad(address)}`),
    'link set up0 up',
    ...deployerUplink.gateways.map(
      (address) => `-n ${simulatedWanNetnsName} addr add ${address} dev runner${nodad(address)}`,
    ),
    `-n ${simulatedWanNetnsName} link set runner up`,
    ...deployerUplink.gateways.map((address) => `route add default via ${stripPrefix(address)} dev up0`),
    ...segments.flatMap(({ gateways }, index) => [
      `-n ${simulatedWanNetnsName} link add s${index} type bridge`,
      ...gateways.map((address) => `-n ${simulatedWanNetnsName} addr add ${address} dev s${index}${nodad(address)}`),
      `-n ${simulatedWanNetnsName} link set s${index} up`,
    ]),
  ]
}

/** Creates a node's network namespace and connects its ports. */
export function nodeNetnsSetupIpCommands(node: TwinNode): readonly string[] {
  return [
    `netns add ${node.name}`,
    `-n ${node.name} link set lo up`,
    ...node.nics.flatMap((_, index) => connectPortCommands(node, index)),
  ]
}

/**
 * Returns the tc-netem(8) argument lists that apply the lab's latency and packet loss to both ends of a node's links.
 */
export function netemLatencyAndLossCommands({ name, nics }: TwinNode): readonly (readonly string[])[] {
  return nics.flatMap(({ port, linkQuality }, index) => {
    if (linkQuality === null) return []
    const { latencyMs, lossPercent } = linkQuality
    const ends = [
      { namespace: simulatedWanNetnsName, device: wanPortName(name, index) },
      { namespace: name, device: port },
    ]
    const netem = ['root', 'netem', 'delay', `${latencyMs}ms`, 'loss', `${lossPercent}%`]
    return ends.map(({ namespace, device }) => ['tc', '-n', namespace, 'qdisc', 'add', 'dev', device, ...netem])
  })
}

/** Deletes the links first, because the namespace may be destroyed only some time later. */
export function nodeNetnsTeardownIpCommands({ name, nics }: TwinNode): readonly string[] {
  return [
    ...nics.map((_, index) => `-n ${simulatedWanNetnsName} link del ${wanPortName(name, index)}`),
    `netns del ${name}`,
  ]
}

/** Takes all physical links of a node down or up, as if its cables were unplugged or plugged in. */
export function nodeUplinkUpDownIpCommands({ name, nics }: TwinNode, state: 'down' | 'up'): readonly string[] {
  return nics.map((_, index) => `-n ${simulatedWanNetnsName} link set ${wanPortName(name, index)} ${state}`)
}

/**
 * The state of the link between two nodes: working ('up'), dropping packets ('silent'), or rejected by a router
 * ('refused').
 */
export type TwinLinkState = 'up' | 'silent' | 'refused'

/**
 * Switches a link from 'up' to a broken state, or back. Between nodes on the same switch, packets are always
 * dropped, because there is no router to reject them.
 */
export function cutOrRestoreNodeLinkCommands(
  one: TwinNode,
  other: TwinNode,
  from: TwinLinkState,
  to: TwinLinkState,
): readonly string[] {
  const [verb, state] = to === 'up' ? (['del', from] as const) : (['add', to] as const)
  const action = state === 'refused' ? 'prohibit' : 'blackhole'
  const addresses = ({ nics }: TwinNode) => nics.flatMap((nic) => nic.addresses)
  const directions = addresses(one).flatMap((a) =>
    addresses(other).flatMap((b) => (a.family === b.family ? [[a, b] as const, [b, a] as const] : [])),
  )
  const shared = one.nics.flatMap(({ segment }, index) => {
    const otherIndex = other.nics.findIndex((nic) => nic.segment === segment)
    return otherIndex === -1 ? [] : [wanPortName(one.name, index), wanPortName(other.name, otherIndex)]
  })
  return [
    ...directions.map(
      ([a, b]) =>
        `${a.family === 6 ? '-6 ' : ''}-n ${simulatedWanNetnsName} rule ${verb} from ${a.ip} to ${b.ip} ${action}`,
    ),
    ...shared.map(
      (port) => `-n ${simulatedWanNetnsName} link set ${port} type bridge_slave isolated ${to === 'up' ? 'off' : 'on'}`,
    ),
  ]
}

function connectPortCommands({ name, nics }: TwinNode, index: number): readonly string[] {
  const nic = nics[index]
  if (nic === undefined) return []
  return [
    `-n ${simulatedWanNetnsName} link add ${wanPortName(name, index)} type veth peer name ${nic.port} netns ${name}`,
    `-n ${simulatedWanNetnsName} link set ${wanPortName(name, index)} master s${nic.segment}`,
    `-n ${simulatedWanNetnsName} link set ${wanPortName(name, index)} up`,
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
export function attachGuestToBridgeIpCommands(name: string, node: string, port: TwinGuestNic): readonly string[] {
  const mtu = port.mtu === null ? '' : ` mtu ${port.mtu}`
  return [
    `-n ${node} link add ${port.peer}${mtu} type veth peer name ${port.port}${mtu} netns ${name}`,
    `-n ${node} link set ${port.peer} master ${port.bridge}`,
    `-n ${node} link set ${port.peer} up`,
    ...(port.routedFrom === undefined ? [] : port.addresses).map(
      ({ ip }) =>
        `-n ${node} route replace ${ip} dev ${port.bridge}${ip.includes(':') ? '' : ` src ${port.routedFrom}`}`,
    ),
  ]
}

/** Creates the bridge of a port that has `routedFrom`. */
export function createGuestBridgeIpCommands(node: string, { bridge }: TwinGuestNic): readonly string[] {
  return [`-n ${node} link add ${bridge} type bridge`, `-n ${node} link set ${bridge} up`]
}

/** Connects a test client to a bridge and configures its address. */
export function attachTestClientIpCommands(
  { network, node, bridge, address, gateways, mtu }: TwinClient,
  index: number,
): readonly string[] {
  const name = testClientNetnsName(network)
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
export function detachTestClientIpCommands({ network }: TwinClient): readonly string[] {
  return [`-n ${testClientNetnsName(network)} link del eth0`]
}

function nodad(address: string): string {
  return address.includes(':') ? ' nodad' : ''
}

function stripPrefix(address: string): string {
  return address.replace(/\/.*/, '')
}
