/** Generates the commands that build a rehearsal's network, mostly as ordered `ip -batch` lines. Pure. */
import { createHash } from 'node:crypto'
import type { TwinGuestNic, TwinNode, TwinClient, TwinTopology } from './topology.ts'

/**
 * Namespaces that belong to no machine have a dot in their name. Machine namespaces are named after hosts, which have
 * no dots.
 */
export const simulatedWanNetnsName = 'wan.'
const inWan = `-n ${simulatedWanNetnsName}`

export function testClientNetnsName(network: string): string {
  return `visit.${network}`
}

/**
 * Creates the simulated internet: one bridge per segment with the provider's gateways, and a routed link to the
 * deployer (the "runner"). Run the commands in the deployer's network namespace.
 */
export function simulatedWanSetupIpCommands(topology: TwinTopology): readonly string[] {
  const { addresses, gateways } = topology.deployerUplink
  return [
    'link set lo up',
    ...createNetnsCommands(simulatedWanNetnsName),
    `${inWan} addr add ${topology.internetAddress}/32 dev lo`,
    // A resolver ignores "network unreachable", so a download would fail only after its timeouts.
    `${inWan} route add prohibit default`,
    `link add up0 type veth peer name runner netns ${simulatedWanNetnsName}`,
    ...addresses.map((address) => addAddress(address, 'up0')),
    'link set up0 up',
    ...gateways.map((address) => `${inWan} ${addAddress(address, 'runner')}`),
    `${inWan} link set runner up`,
    ...gateways.map((address) => `route add default via ${address.replace(/\/.*/, '')} dev up0`),
    ...topology.segments.flatMap((segment, index) => [
      `${inWan} link add s${index} address ${macAddress(simulatedWanNetnsName, `s${index}`)} type bridge`,
      ...segment.gateways.map((address) => `${inWan} ${addAddress(address, `s${index}`)}`),
      `${inWan} link set s${index} up`,
    ]),
  ]
}

function addAddress(address: string, device: string): string {
  return `addr add ${address} dev ${device}${address.includes(':') ? ' nodad' : ''}`
}

/**
 * A device keeps its MAC address when it is created again, as after a reboot. Its neighbours would otherwise send to the
 * old address for up to a minute.
 */
function macAddress(netns: string, device: string, firstByte = '02'): string {
  const hash = createHash('sha256').update(`${netns}/${device}`).digest()
  return [firstByte, ...[...hash.subarray(0, 5)].map((byte) => byte.toString(16).padStart(2, '0'))].join(':')
}

/** A bridge without an address of its own takes the lowest among its ports, so LXC also starts these with fe. */
function bridgePortMacAddress(netns: string, device: string): string {
  return macAddress(netns, device, 'fe')
}

/** Creates a node's network namespace and connects its ports. */
export function nodeNetnsSetupIpCommands({ name, nics }: TwinNode): readonly string[] {
  const ports = nics.flatMap(({ port, segment }, index) => [
    `${inWan} link add ${wanPortName(name, index)} type veth peer name ${port} address ${macAddress(name, port)} netns ${name}`,
    `${inWan} link set ${wanPortName(name, index)} master s${segment}`,
    `${inWan} link set ${wanPortName(name, index)} up`,
  ])
  return [...createNetnsCommands(name), ...ports]
}

/**
 * Returns the tc-netem(8) argument lists that apply the lab's latency and packet loss to both ends of a node's links.
 */
export function netemLatencyAndLossCommands({ name, nics }: TwinNode): readonly (readonly string[])[] {
  const commands: string[][] = []
  for (const [index, { port, linkQuality }] of nics.entries()) {
    if (linkQuality === null) continue
    const netem = ['root', 'netem', 'delay', `${linkQuality.latencyMs}ms`, 'loss', `${linkQuality.lossPercent}%`]
    commands.push(['tc', '-n', simulatedWanNetnsName, 'qdisc', 'add', 'dev', wanPortName(name, index), ...netem])
    commands.push(['tc', '-n', name, 'qdisc', 'add', 'dev', port, ...netem])
  }
  return commands
}

/** Deletes the links first, because the namespace may be destroyed only some time later. */
export function nodeNetnsTeardownIpCommands({ name, nics }: TwinNode): readonly string[] {
  return [...nics.map((_, index) => `${inWan} link del ${wanPortName(name, index)}`), `netns del ${name}`]
}

/** Takes all physical links of a node down or up, as if its cables were unplugged or plugged in. */
export function nodeUplinkUpDownIpCommands({ name, nics }: TwinNode, state: 'down' | 'up'): readonly string[] {
  return nics.map((_, index) => `${inWan} link set ${wanPortName(name, index)} ${state}`)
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
  const isRepair = to === 'up'
  const action = (isRepair ? from : to) === 'refused' ? 'prohibit' : 'blackhole'
  const commands: string[] = []
  for (const a of one.nics.flatMap((nic) => nic.addresses)) {
    const rule = `${a.family === 6 ? '-6 ' : ''}${inWan} rule ${isRepair ? 'del' : 'add'}`
    for (const b of other.nics.flatMap((nic) => nic.addresses).filter(({ family }) => family === a.family))
      commands.push(`${rule} from ${a.ip} to ${b.ip} ${action}`, `${rule} from ${b.ip} to ${a.ip} ${action}`)
  }
  for (const [index, { segment }] of one.nics.entries()) {
    const otherIndex = other.nics.findIndex((nic) => nic.segment === segment)
    if (otherIndex === -1) continue
    for (const port of [wanPortName(one.name, index), wanPortName(other.name, otherIndex)])
      commands.push(`${inWan} link set ${port} type bridge_slave isolated ${isRepair ? 'off' : 'on'}`)
  }
  return commands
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
export function attachGuestToBridgeIpCommands(name: string, node: string, nic: TwinGuestNic): readonly string[] {
  const { port, peer, bridge, routedFrom } = nic
  const mtu = nic.mtu === null ? '' : ` mtu ${nic.mtu}`
  const commands = [
    `-n ${node} link add ${peer} address ${bridgePortMacAddress(node, peer)}${mtu} type veth peer name ${port} address ${macAddress(name, port)}${mtu} netns ${name}`,
    `-n ${node} link set ${peer} master ${bridge}`,
    `-n ${node} link set ${peer} up`,
  ]
  if (routedFrom === undefined) return commands
  for (const { ip } of nic.addresses)
    commands.push(`-n ${node} route replace ${ip} dev ${bridge}${ip.includes(':') ? '' : ` src ${routedFrom}`}`)
  return commands
}

/** Creates the bridge of a port that has `routedFrom`. */
export function createGuestBridgeIpCommands(node: string, { bridge }: TwinGuestNic): readonly string[] {
  return [
    `-n ${node} link add ${bridge} address ${macAddress(node, bridge)} type bridge`,
    `-n ${node} link set ${bridge} up`,
  ]
}

/** Connects a test client to a bridge and configures its address. */
export function attachTestClientIpCommands(client: TwinClient, index: number): readonly string[] {
  const { network, node, bridge, address, gateways, mtu } = client
  const name = testClientNetnsName(network)
  const size = mtu === null ? '' : ` mtu ${mtu}`
  const peer = `vvisit${index}`
  return [
    `-n ${node} link add ${peer} address ${bridgePortMacAddress(node, peer)}${size} type veth peer name eth0 address ${macAddress(name, 'eth0')}${size} netns ${name}`,
    `-n ${node} link set ${peer} master ${bridge}`,
    `-n ${node} link set ${peer} up`,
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
