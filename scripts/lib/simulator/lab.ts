/**
 * A simulated lab runs one real SSH server per host in this process, each backed by a folder. It serves the demo and
 * the tests, never rehearsals.
 */
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, realpathSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { once } from 'node:events'
import type { PerHost, GuestCreationPlan } from '../../../renderers/renderer.ts'
import { listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering, SshRoute } from '../bundle/rendering.ts'
import { listUnpackagedPrograms, type UnpackagedProgram } from '../bundle/unpackaged-programs.ts'
import { quoratePackageRoot } from '../roots.ts'
import { sumBy, filterValues } from '../../../renderers/shared/collections.ts'
import { createSimulatedClock, type SimulatedClock } from './clock.ts'
import { preconfigureSimulatedHost, installSimulatedDebian } from './install-debian.ts'
import { provideInstalledNetwork, type InstalledNetwork } from './installed-network.ts'
import { provideSimulatedDocker } from './install-docker.ts'
import { createSimulatedCluster, loadOrCreateSshHostKey, installSimulatedProxmox } from './install-proxmox.ts'
import { simStateFolder, readFileLines } from './host-folder.ts'
import { isAuthorizedRootKey } from './authorized-keys.ts'
import { createSimulatedGuestPowerSync, currentSimulatedGuestIps, writeSimulatedGuestConfig } from './created-guests.ts'
import { provideGuestBridges, provideGuestImages } from './guest-prerequisites.ts'
import { startSimulatedHost, type SimulatedHost, type SimulatedHostHandle } from './host.ts'
import { startProcessManager } from './process-manager.ts'
import { generateSshKeyPair, formatHostKeyLine } from './ssh-server.ts'
import { createSimulatedPmxcfsSync } from './pmxcfs-sync.ts'
import { isProxmoxNodeBundle } from './bundles.ts'

export interface SimulatedLabOptions {
  /** Defines the hosts, their requirements and their addresses. */
  readonly rendering: LabRendering
  /** Gets one sub-folder per host, and is created if missing. Nothing outside it is touched. */
  readonly folder: string
  /**
   * If set, the hosts start with the rendered files and these secrets, as if configured manually. Otherwise they start
   * as fresh installations.
   */
  readonly configured?: SecretValueProvider
  /**
   * The initial state of Proxmox VE nodes. 'as-installed' (default): each has its own /etc/pve and a cluster must be
   * created with pvecm, unless the hosts are `configured` and the lab has corosync. 'clustered': they already form a
   * cluster.
   */
  readonly proxmox?: 'as-installed' | 'clustered'
  /**
   * Guests that do not exist yet. Defaults to all guests that the lab can create, or to none if the nodes start as a
   * cluster.
   */
  readonly uncreatedGuests?: readonly string[]
  /**
   * Whether the hosts start with the programs that have no package, such as k3s. By default, a guest that does not exist
   * yet has none, and other hosts have those that a deployment cannot install, or all if they are `configured`.
   */
  readonly manualInstalls?: 'all' | 'none'
  /**
   * Further addresses (routed by the provider) and ports on which hosts may accept SSH. They are included in
   * `knownHosts`.
   */
  readonly extraEndpoints?: PerHost<readonly SimulatedSshEndpoint[]>
  /** By default, a host has only its management address, on the first NIC, and no cable to another network. */
  readonly installedNetworks?: PerHost<InstalledNetwork>
  /** How many times faster simulated time runs than real time. */
  readonly pace: number
}

/** An SSH address and port of a simulated host, optionally with a user. */
export type SimulatedSshEndpoint = Pick<SshEndpoint, 'address' | 'port'> & Partial<Pick<SshEndpoint, 'user'>>

export interface SimulatedLab {
  /** Connects to one of a host's management addresses. Rejects with the error that a real network would give. */
  dial(address: string, port: number): Promise<Duplex>
  /** known_hosts content for all addresses of all hosts. */
  readonly knownHosts: string
  /** The only key that may log in, in OpenSSH format. It is generated at startup and never written to a file. */
  readonly privateKey: string
  readonly clock: SimulatedClock
  /** The folder that serves as a host's root directory. */
  folder(host: string): string
  node(host: string): SimulatedHost
  /** The number of messages that all hosts have received since the start. */
  messages(): number
  /**
   * Stops all connections, programs and timers, and keeps the folders. Pass `'permanently'` if the hosts will never boot
   * again, which is faster.
   */
  close(how?: 'permanently'): Promise<void>
}

export const simulatedProgramsFolder = join(quoratePackageRoot, 'scripts/lib/simulator/bin')

/** How long a connection to an unreachable host takes to time out, in simulated time. */
const dialTimeoutMs = 10_000

interface RunningHost extends SimulatedHostHandle {
  readonly route: SshRoute
  readonly endpoints: readonly SimulatedSshEndpoint[]
}

export async function startSimulatedLab(options: SimulatedLabOptions): Promise<SimulatedLab> {
  const { rendering, extraEndpoints = {} } = options
  const clock = createSimulatedClock(options.pace)
  mkdirSync(options.folder, { recursive: true })
  const labFolder = realpathSync(options.folder)
  const shared = join(labFolder, '.lab')
  installSharedFolder(shared)
  const client = generateSshKeyPair()
  const uncreated = installHosts(labFolder, options, client.publicKey)
  const processes = startProcessManager()
  const hosts = new Map<string, RunningHost>()
  const proxmoxNodes = Object.values(rendering.hosts).filter(isProxmoxNodeBundle)
  const nodeFolders = proxmoxNodes.map(({ host }) => join(labFolder, host))

  const isListening = ({ node, route, endpoints }: RunningHost, address: string, port: number): boolean => {
    const atPort = endpoints.filter((endpoint) => endpoint.port === port)
    const guest = rendering.guests?.[node.name]
    const hasAddress =
      guest === undefined
        ? atPort.some((endpoint) => endpoint.address === address) && isRouted(node.folder, route, address)
        : atPort.length > 0 && currentSimulatedGuestIps(guest, nodeFolders, route.addresses).includes(address)
    return hasAddress && sshdPorts(node.folder, route.port).includes(port)
  }
  const findReachable = (address: string, port: number): RunningHost | undefined => {
    const found = [...hosts.values()].find((host) => isListening(host, address, port))
    return found?.node.reachable(address) ? found : undefined
  }
  const dial = async (address: string, port: number): Promise<Duplex> => {
    const host = findReachable(address, port)
    if (host?.route.via.length === 0) return dialLoopback(host.node.port)
    await clock.sleep(dialTimeoutMs)
    const code = 'ETIMEDOUT'
    throw Object.assign(new Error(`connect ${code} ${address}:${port}`), { code, address, port, syscall: 'connect' })
  }
  const jump = async (from: string, address: string, port: number): Promise<Duplex | null> => {
    const host = findReachable(address, port)
    if (host === undefined) return null
    const canJump = host.route.via.length === 0 || host.route.via.includes(from)
    return canJump ? dialLoopback(host.node.port).catch(() => null) : null
  }

  const syncPmxcfs = createSimulatedPmxcfsSync(shared)
  const syncGuests = createSimulatedGuestPowerSync(uncreated, nodeFolders, (name) => hosts.get(name)?.node)
  const onChange = () => {
    syncPmxcfs([...hosts.values()])
    syncGuests()
  }
  // Poll, so that other hosts see a change even while the command that made it is still running.
  const poller = setInterval(onChange, 100).unref()

  let knownHosts = ''
  const common = { shared: [join(shared, 'pve')], shims: join(shared, 'bin'), clock, processes, jump, onChange }
  const started = Object.entries(rendering.hosts).map(async ([name, bundle]) => {
    const { way } = bundle
    const folder = join(labFolder, name)
    const isNode = isProxmoxNodeBundle(bundle)
    const isNew = Object.hasOwn(uncreated, name)
    const hostKey = isNode || isNew ? loadOrCreateSshHostKey(folder) : generateSshKeyPair()
    const extra = extraEndpoints[name] ?? []
    const endpoints = [...listSshRouteEndpoints(way), ...extra]
    // The key of a new guest is omitted, because the deployer learns it when it creates the guest.
    if (!isNew) for (const { address, port } of endpoints) knownHosts += formatHostKeyLine(address, port, hostKey)
    const users = [way.user, ...extra.flatMap(({ user = [] }) => user)] as const
    const readsKeyFiles = (isNode && way.user === 'root') || isNew
    const isAuthorized = (key: string) =>
      readsKeyFiles ? isAuthorizedRootKey(folder, key) : key === client.publicKey.split(' ')[1]
    const host = await startSimulatedHost({ ...common, name, folder, users, hostKey, isAuthorized })
    if (isNew) await host.node.kill()
    hosts.set(name, { ...host, route: way, endpoints })
  })
  await Promise.all(started)

  const getHost = (host: string): SimulatedHost => {
    const found = hosts.get(host)
    if (found !== undefined) return found.node
    throw new Error(`the lab has no host ${JSON.stringify(host)}; its hosts are ${[...hosts.keys()].join(', ')}`)
  }
  return {
    dial,
    knownHosts,
    privateKey: client.privateKey,
    clock,
    folder: (host) => getHost(host).folder,
    node: getHost,
    messages: () => sumBy(hosts.values(), (host) => host.node.messages()),
    async close(how) {
      clearInterval(poller)
      await Promise.all([...hosts.values()].map((host) => host.close(how === undefined)))
      await processes.close()
    },
  }
}

function installSharedFolder(shared: string): void {
  const bin = join(shared, 'bin')
  rmSync(bin, { recursive: true, force: true })
  // Copy the programs, because files in an installed package may not be executable, and so that they can be inspected
  // beside the hosts.
  cpSync(simulatedProgramsFolder, bin, { recursive: true })
  for (const name of readdirSync(bin)) chmodSync(join(bin, name), 0o755)
  mkdirSync(join(shared, 'pve'), { recursive: true })
}

/** Populates the hosts' folders, and returns the guests that do not exist yet. */
function installHosts(labFolder: string, options: SimulatedLabOptions, loginKey: string): PerHost<GuestCreationPlan> {
  const { rendering, configured, uncreatedGuests } = options
  const { guests = {} } = rendering
  const isClustered = options.proxmox === 'clustered' || (configured !== undefined && hasCorosync(rendering))
  const cluster = isClustered ? createSimulatedCluster(labFolder, rendering.lab) : null
  const isUncreated = (name: string) => uncreatedGuests?.includes(name) ?? !isClustered
  for (const [name, bundle] of Object.entries(rendering.hosts)) {
    if (!/^[A-Za-z0-9][A-Za-z0-9.-]*$/.test(name))
      throw new Error(`the host name ${JSON.stringify(name)} cannot be used as a folder name`)
    const folder = join(labFolder, name)
    const routed = (options.extraEndpoints?.[name] ?? []).map(({ address }) => address)
    const isNew = Object.hasOwn(guests, name) && isUncreated(name)
    installSimulatedDebian(folder, bundle, rendering, routed, listAbsentPrograms(options, { name, isNew }))
    provideInstalledNetwork(folder, options.installedNetworks?.[name])
    provideSimulatedDocker(folder, bundle, hasPreparedDocker(options, isNew))
    if (isProxmoxNodeBundle(bundle)) {
      installSimulatedProxmox(folder, name, loginKey)
      provideGuestImages(folder, rendering)
      provideGuestBridges(folder, bundle, rendering)
      cluster?.addHost(folder)
    }
    if (configured !== undefined) preconfigureSimulatedHost(folder, bundle, rendering, configured)
    if (!isProxmoxNodeBundle(bundle)) continue
    for (const [guest, plan] of Object.entries(guests)) if (!isUncreated(guest)) writeSimulatedGuestConfig(folder, plan)
  }
  cluster?.finish()
  return filterValues(guests, (_, name) => isUncreated(name))
}

function listAbsentPrograms(
  { rendering, configured, manualInstalls }: SimulatedLabOptions,
  { name, isNew }: { readonly name: string; readonly isNew: boolean },
): readonly UnpackagedProgram[] {
  if (manualInstalls === 'all') return []

  const programs = listUnpackagedPrograms(rendering, name)
  if (manualInstalls === 'none' || isNew) return programs
  return configured === undefined ? programs.filter(({ installer }) => installer !== null) : []
}

/** Follows the rule for the programs that have no package. */
function hasPreparedDocker({ rendering, configured, manualInstalls }: SimulatedLabOptions, isNew: boolean): boolean {
  if (manualInstalls !== undefined) return manualInstalls === 'all'
  return !isNew && (configured !== undefined || rendering.packages !== 'install')
}

function hasCorosync({ hosts }: LabRendering): boolean {
  const parts = Object.values(hosts).flatMap((bundle) => bundle.parts)
  return parts.some(({ files }) => files.some(({ path }) => path === '/etc/pve/corosync.conf'))
}

function isRouted(root: string, route: SshRoute, address: string): boolean {
  return route.addresses.includes(address) || readFileLines(join(root, simStateFolder, 'routed')).includes(address)
}

async function dialLoopback(port: number): Promise<Duplex> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true })
  await once(socket, 'connect')
  return socket
}

/** Returns the ports that sshd loaded at its last reload or restart, or the port from the lab if there was none yet. */
function sshdPorts(root: string, port: number): readonly number[] {
  const file = join(root, simStateFolder, 'loaded/ssh')
  if (!existsSync(file)) return [port]
  const ports = readFileLines(file)
  return ports.length === 0 ? [22] : ports.map(Number)
}
