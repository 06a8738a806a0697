/**
 * The rehearsal environment, called the twin for short. It runs every node and guest of a lab as a separate machine,
 * networked as the lab describes, inside the namespaces of this process.
 */
import { randomBytes } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import pLimit from 'p-limit'
import type { HostConfigBundle } from '../bundle/rendering.ts'
import { generateSshKeyPair, formatHostKeyLine } from '../simulator/ssh-server.ts'
import { isProxmoxNodeBundle } from '../simulator/bundles.ts'
import { freshlyInstalledGuestFiles, freshlyInstalledNodeFiles } from './machines/initial-files.ts'
import { runProcessOrThrow, runProcess } from './run-process.ts'
import type { RootfsImage } from './machines/image.ts'
import type { CachedBaseKeys, CachedBase } from './base-cache.ts'
import { createRehearsalMachine, type RehearsalMachine } from './machines/machine.ts'
import { proxmoxTestDoubleFiles } from './machines/proxmox-doubles.ts'
import {
  nodeUplinkUpDownIpCommands,
  attachGuestToBridgeIpCommands,
  createGuestBridgeIpCommands,
  netemLatencyAndLossCommands,
  cutOrRestoreNodeLinkCommands,
  createNetnsCommands,
  nodeNetnsSetupIpCommands,
  nodeNetnsTeardownIpCommands,
  testClientNetnsName,
  attachTestClientIpCommands,
  detachTestClientIpCommands,
  simulatedWanNetnsName,
  simulatedWanSetupIpCommands,
  type TwinLinkState,
} from './machines/network-commands.ts'
import { waitForMachineBoot, waitForSshBanner, waitInRehearsal } from './machines/wait.ts'
import { wrapContainer, findContainerInitPid } from './node-image/container.ts'
import { prepareHypervisorSettings, pveNodeImageOverlayFiles, type NodeImageSetup } from './node-image/image.ts'
import type { TwinGuest, TwinGuestNic, TwinNode, TwinClient, TwinTopology } from './machines/topology.ts'

export interface RehearsalEnvironmentOptions {
  readonly topology: TwinTopology
  /** The bundles of both revisions, by host. The newer revision takes precedence. */
  readonly bundles: Readonly<Record<string, HostConfigBundle>>
  /** Keyed by host. */
  readonly images: Readonly<Record<string, RootfsImage>>
  /** The folder for the machines' files. It is on tmpfs, so that nothing is left behind. */
  readonly folder: string
  /** The parent of the machines' cgroups. */
  readonly cgroup: string
  /** The cached base to start from, or null to start with fresh machines. */
  readonly cached: CachedBase | null
  /** If undefined, Proxmox VE nodes use test doubles. */
  readonly realNodes?: NodeImageSetup | undefined
}

export interface RehearsalEnvironment {
  /** known_hosts content for all addresses of all machines. */
  readonly knownHosts: string
  /** The only key that may log in. */
  readonly privateKey: string
  readonly names: readonly string[]
  /** By node, the error that prevented applying the lab's latency and packet loss to its links. */
  readonly linkShapingErrors: ReadonlyMap<string, string>
  machine(host: string): RehearsalMachine
  /** Returns the names of a node and of the guests on it. */
  nodeWithGuests(node: string): readonly string[]
  /** Boots the nodes and waits until they accept SSH connections. */
  startNodes(names: readonly string[]): Promise<void>
  /** Boots the guests once their bridges exist, and connects the test clients. */
  startGuests(): Promise<void>
  /** Moves the test clients on this node to another node. */
  moveTestClients(node: string): Promise<void>
  /** Cuts the power of a node and all its guests. */
  powerOff(node: string): Promise<void>
  /** `onUp` is called for the node and for each of its guests as soon as that host is up. */
  powerOn(node: string, onUp?: (host: string) => void): Promise<void>
  /** Replaces the disk of a node that is off with a new installation, which has new host keys. */
  reinstall(node: string): Promise<void>
  setUplinks(node: string, state: 'down' | 'up'): Promise<void>
  /** Changes the link between two nodes without affecting their links to other nodes. */
  setLinkState(ends: readonly [string, string], from: TwinLinkState, to: TwinLinkState): Promise<void>
  /** Writes every machine's disk into a folder, and returns the SSH keys that belong to those disks. */
  copyDisks(folder: string): Promise<Pick<CachedBaseKeys, 'client' | 'knownHosts'>>
  close(): Promise<void>
}

/** How long a machine may take until sshd responds. */
const debianBootTimeoutMs = 30_000
/** Each Proxmox VE daemon needs seconds of CPU time to start, and HA takes minutes to restart a guest. */
const proxmoxBootTimeoutMs = 360_000

/**
 * Creates the rehearsal network and machines, all powered off. Needs private network and mount namespaces and an empty
 * /run/netns.
 */
export async function createRehearsalEnvironment(options: RehearsalEnvironmentOptions): Promise<RehearsalEnvironment> {
  const { topology, bundles, images, folder, cgroup, cached, realNodes } = options
  const client = cached?.metadata.client ?? generateSshKeyPair()
  const authkey = randomBytes(256)
  await runIpBatch(simulatedWanSetupIpCommands(topology))
  const forwarding = ['net.ipv4.ip_forward=1', 'net.ipv6.conf.all.forwarding=1']
  await runProcessOrThrow(['ip', 'netns', 'exec', simulatedWanNetnsName, 'sysctl', '--quiet', '--write', ...forwarding])
  const machines = new Map<string, RehearsalMachine>()
  let knownHosts = cached?.metadata.knownHosts ?? ''
  const hypervisor =
    realNodes === undefined ? null : await prepareHypervisorSettings(realNodes, join(folder, '.shared'))
  const nodeFiles = realNodes === undefined ? proxmoxTestDoubleFiles : pveNodeImageOverlayFiles(realNodes)
  const prepareMachine = async (layout: TwinNode | TwinGuest) => {
    const { name } = layout
    const bundle = bundles[name]
    const image = images[name]
    if (image === undefined) throw new Error(`no image was built for ${name}`)
    const { packages } = image
    const hostKey = generateSshKeyPair()
    const isMember = packages.includes('corosync')
    const isProxmox = bundle !== undefined && isProxmoxNodeBundle(bundle)
    const install = {
      hostKey,
      login: { user: bundle?.way.user ?? 'root', key: client.publicKey },
      ifupdown: packages.includes('ifupdown2'),
      chrony: packages.includes('chrony'),
      authkey: isMember && !isProxmox ? authkey : null,
    }
    const files =
      'nics' in layout ? freshlyInstalledNodeFiles(layout, install) : freshlyInstalledGuestFiles(layout, install)
    const machine = await createRehearsalMachine({
      name,
      image: image.folder,
      folder: join(folder, name),
      cgroup: `${cgroup}/${name}`,
      files: cached === null ? [...files, ...(isProxmox ? nodeFiles : [])] : [],
      disk: cached === null ? null : join(cached.folder, `${name}.tar`),
      ...(isProxmox && hypervisor !== null && { hypervisor }),
    })
    machines.set(name, machine)
    if (cached !== null) return
    // Remove the example configuration from Debian's corosync package, which would start a one-node cluster. Proxmox
    // VE's package has no such file, and an administrator would remove it before creating a cluster.
    if (isMember) await rm(join(machine.root, 'etc/corosync/corosync.conf'), { force: true })
    const { addresses = [], port = 22 } = bundle?.way ?? {}
    for (const address of addresses) knownHosts += formatHostKeyLine(address, port, hostKey)
  }
  await Promise.all([...topology.nodes, ...topology.guests].map(prepareMachine))
  for (const { network } of topology.testClients) await runIpBatch(createNetnsCommands(testClientNetnsName(network)))
  for (const { name } of topology.guests) await runIpBatch(createNetnsCommands(name))

  const nodes = topology.nodes.flatMap(({ name }) => machines.get(name) ?? [])
  const containers = new Map(topology.containers?.map(({ name, vmid }) => [name, wrapContainer(nodes, name, vmid)]))
  /** By node, the containers that were running when it lost power. */
  const stopped = new Map<string, readonly string[]>()
  const bootMs = realNodes === undefined ? debianBootTimeoutMs : proxmoxBootTimeoutMs

  const machine = (host: string): RehearsalMachine => {
    const found = machines.get(host) ?? containers.get(host)
    if (found === undefined) throw new Error(`${host} is not a rehearsal host`)
    return found
  }
  const nodeLayout = (name: string): TwinNode => {
    const found = topology.nodes.find((node) => node.name === name)
    if (found === undefined) throw new Error(`${name} is not a node of the rehearsal`)
    return found
  }
  const linkShapingErrors = new Map<string, string>()
  const startNode = async (name: string) => {
    const layout = nodeLayout(name)
    await runIpBatch(nodeNetnsSetupIpCommands(layout))
    const shapingError = await runUntilError(netemLatencyAndLossCommands(layout))
    if (shapingError !== null) linkShapingErrors.set(name, shapingError)
    await machine(name).boot()
    await waitForSshBanner(name, bundles[name]?.way, bootMs)
    if (realNodes !== undefined) await waitForMachineBoot(machine(name), bootMs)
  }
  const waitForGuestSshd = (guest: string) =>
    waitInRehearsal(`sshd on ${guest}`, bootMs, async () => {
      const { exit } = await machine(guest).exec(['systemctl', 'is-active', 'ssh'])
      return exit === 0
    })
  /** Guests start concurrently, and may share a bridge. */
  const guestBridges = new Map<string, Promise<unknown>>()
  const createGuestBridge = (node: string, port: TwinGuestNic) => {
    const key = `${port.bridge}@${node}`
    const create = async () =>
      (await hasBridge(node, port.bridge)) || runIpBatch(createGuestBridgeIpCommands(node, port))
    guestBridges.set(key, (guestBridges.get(key) ?? Promise.resolve()).then(create))
    return guestBridges.get(key)
  }
  const startGuest = async (guest: TwinGuest) => {
    for (const port of guest.ports) {
      if (port.routedFrom !== undefined) await createGuestBridge(guest.node, port)
      await waitForBridge(guest.node, port.bridge)
      await runIpBatch(attachGuestToBridgeIpCommands(guest.name, guest.node, port))
    }
    await machine(guest.name).boot()
    await waitForGuestSshd(guest.name)
  }
  /** The node that each test client is connected to. */
  const attachedClients = new Map<TwinClient, string>()
  /**
   * Several nodes may power off or on at once. Test clients are moved for one node at a time, and never to a node that
   * is powering off.
   */
  const serialize = pLimit(1)
  const poweringOff = new Set<string>()
  const attachClient = async (testClient: TwinClient, node: string) => {
    await waitForBridge(node, testClient.bridge)
    await runIpBatch(attachTestClientIpCommands({ ...testClient, node }, topology.testClients.indexOf(testClient)))
    attachedClients.set(testClient, node)
  }
  const detachClient = async (testClient: TwinClient) => {
    await runIpBatch(detachTestClientIpCommands(testClient))
    attachedClients.delete(testClient)
  }
  /**
   * Moves the test clients off a node, because a client that went down with its node could not observe the remaining
   * nodes.
   */
  const moveTestClients = async (node: string) => {
    for (const [testClient, at] of attachedClients) {
      if (at !== node) continue
      for (const next of [testClient.node, ...testClient.fallbackNodes]) {
        if (next === node || poweringOff.has(next) || !machine(next).isOn) continue
        // A newly added node may not have the bridge yet.
        if (!(await hasBridge(next, testClient.bridge))) continue
        await detachClient(testClient)
        await attachClient(testClient, next)
        break
      }
    }
  }
  const nodeGuests = (node: string) => topology.guests.filter((guest) => guest.node === node)
  const runningContainers = (node: string) =>
    (topology.containers ?? [])
      .filter(({ vmid }) => findContainerInitPid(machine(node), vmid) !== null)
      .map(({ name }) => name)

  return {
    get knownHosts() {
      return knownHosts
    },
    privateKey: client.privateKey,
    names: [...machines.keys()].toSorted(),
    linkShapingErrors,
    machine,
    nodeWithGuests: (node) => [node, ...nodeGuests(node).map(({ name }) => name), ...runningContainers(node)],
    startNodes: async (names) => {
      await Promise.all(names.map(startNode))
    },
    startGuests: async () => {
      await Promise.all(topology.guests.map(startGuest))
      for (const testClient of topology.testClients) await attachClient(testClient, testClient.node)
    },
    moveTestClients,
    async powerOff(node) {
      poweringOff.add(node)
      stopped.set(node, runningContainers(node))
      await serialize(() => moveTestClients(node))
      const all = [machine(node), ...nodeGuests(node).map(({ name }) => machine(name))].filter(({ isOn }) => isOn)
      await Promise.all(all.map((target) => target.powerOff()))
      for (const [testClient, at] of attachedClients) if (at === node) await detachClient(testClient)
      // Delete the namespace, which would otherwise keep the bridges and the virtual IP alive.
      await runIpBatch(nodeNetnsTeardownIpCommands(nodeLayout(node)))
      for (const { name } of nodeGuests(node)) await runIpBatch([`netns del ${name}`, ...createNetnsCommands(name)])
    },
    async powerOn(node, onUp = () => {}) {
      await startNode(node)
      poweringOff.delete(node)
      onUp(node)
      await Promise.all(nodeGuests(node).map((guest) => startGuest(guest).then(() => onUp(guest.name))))
      await Promise.all((stopped.get(node) ?? []).map((guest) => waitForGuestSshd(guest).then(() => onUp(guest))))
      await serialize(async () => {
        for (const testClient of topology.testClients)
          if (!attachedClients.has(testClient) && [testClient.node, ...testClient.fallbackNodes].includes(node))
            await attachClient(testClient, node)
      })
    },
    async reinstall(node) {
      await runProcessOrThrow(['umount', '--recursive', '--lazy', join(folder, node)])
      await prepareMachine(nodeLayout(node))
    },
    setUplinks: (node, state) => runIpBatch(nodeUplinkUpDownIpCommands(nodeLayout(node), state)),
    setLinkState: ([one, other], from, to) =>
      runIpBatch(cutOrRestoreNodeLinkCommands(nodeLayout(one), nodeLayout(other), from, to)),
    async copyDisks(into) {
      await Promise.all([...machines].map(([name, target]) => target.copyDisk(join(into, `${name}.tar`))))
      return { client, knownHosts }
    },
    async close() {
      await Promise.all([...machines.values()].filter(({ isOn }) => isOn).map((target) => target.powerOff()))
    },
  }
}

/** Runs the lines in order. Consecutive lines for the same namespace share one `ip -batch` call. */
async function runIpBatch(lines: readonly string[]): Promise<void> {
  const calls: { readonly command: string; input: string }[] = []
  for (const line of lines) {
    const [, namespace, rest = line] = /^((?:-6 )?-n \S+) (.*)$/.exec(line) ?? []
    const command = namespace === undefined ? 'ip' : `ip ${namespace}`
    const last = calls.at(-1)
    if (last?.command === command) last.input += `${rest}\n`
    else calls.push({ command, input: `${rest}\n` })
  }
  for (const { command, input } of calls) await runProcessOrThrow([...command.split(' '), '-batch', '-'], input)
}

/** Returns the error message of the first command that fails, or null if all succeed. */
async function runUntilError(commands: readonly (readonly string[])[]): Promise<string | null> {
  for (const argv of commands) {
    const { exit, stderr } = await runProcess(argv).catch((error: unknown) => ({ exit: null, stderr: String(error) }))
    if (exit !== 0) return stderr.trim().split('\n')[0] || `${argv[0]} exited with ${exit ?? 'a signal'}`
  }
  return null
}

async function waitForBridge(node: string, bridge: string): Promise<void> {
  await waitInRehearsal(`the bridge ${bridge} on ${node}`, debianBootTimeoutMs, () => hasBridge(node, bridge))
}

async function hasBridge(node: string, bridge: string): Promise<boolean> {
  const { exit } = await runProcess(['ip', '-n', node, 'link', 'show', bridge])
  return exit === 0
}
