/**
 * A simulated lab runs one real SSH server per host in this process, each backed by a folder. It serves the demo and
 * the tests, never rehearsals.
 */
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { PerHost } from '../../../renderers/renderer.ts'
import { listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { HostConfigBundle, LabRendering, SshRoute } from '../bundle/rendering.ts'
import { quoratePackageRoot } from '../roots.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'
import { createSimulatedClock, type SimulatedClock } from './clock.ts'
import { preconfigureSimulatedHost } from './preconfigure-host.ts'
import { createSimulatedCluster } from './preformed-cluster.ts'
import { installSimulatedDebian, simStateFolder } from './install-debian.ts'
import { loadOrCreateSshHostKey, installSimulatedProxmox } from './install-proxmox.ts'
import { isAuthorizedRootKey } from './authorized-keys.ts'
import { createSimulatedGuestPowerSync, currentSimulatedGuestIps, writeSimulatedGuestConfig } from './created-guests.ts'
import { startSimulatedHost, type SimulatedHost, type SimulatedHostHandle } from './host.ts'
import { startProcessManager } from './process-manager.ts'
import { generateSshKeyPair } from './ssh-server.ts'
import { createSimulatedPmxcfsSync } from './pmxcfs-sync.ts'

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
   * Further addresses (routed by the provider) and ports on which hosts may accept SSH. They are included in
   * `knownHosts`.
   */
  readonly extraEndpoints?: PerHost<readonly SimulatedSshEndpoint[]>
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

const corosyncConf = '/etc/pve/corosync.conf'

/** How long a connection to an unreachable host takes to time out, in simulated time. */
const dialTimeoutMs = 10_000

export async function startSimulatedLab({
  rendering,
  folder,
  pace,
  configured,
  extraEndpoints = {},
  proxmox = 'as-installed',
  uncreatedGuests,
}: SimulatedLabOptions): Promise<SimulatedLab> {
  const clock = createSimulatedClock(pace)
  mkdirSync(folder, { recursive: true })
  const labFolder = realpathSync(folder)
  const shared = join(labFolder, '.lab')
  rmSync(join(shared, 'bin'), { recursive: true, force: true })
  // Copy the programs, because files in an installed package may not be executable, and so that they can be inspected
  // beside the hosts.
  cpSync(simulatedProgramsFolder, join(shared, 'bin'), { recursive: true })
  for (const name of readdirSync(join(shared, 'bin'))) chmodSync(join(shared, 'bin', name), 0o755)
  const client = generateSshKeyPair()
  const processes = startProcessManager()
  const nodes = new Map<
    string,
    SimulatedHostHandle & { readonly route: SshRoute; readonly endpoints: readonly SimulatedSshEndpoint[] }
  >()
  const knownHostsLines: string[] = []
  const trees = createSimulatedPmxcfsSync(shared, () => [...nodes.values()])

  const findHost = (address: string, port: number) =>
    [...nodes].find(
      ([
        name,
        {
          route,
          node: { folder: root },
          endpoints,
        },
      ]) => {
        const guest = rendering.guests?.[name]
        if (guest !== undefined)
          return (
            currentSimulatedGuestIps(guest, nodeFolders, route.addresses).includes(address) &&
            endpoints.some((place) => place.port === port) &&
            sshdPorts(root, route.port).includes(port)
          )
        const isRouted =
          route.addresses.includes(address) || readLines(join(root, simStateFolder, 'routed')).includes(address)
        return isRouted && includesEndpoint(endpoints, { address, port }) && sshdPorts(root, route.port).includes(port)
      },
    )?.[1]

  const loopback = (port: number) =>
    new Promise<Duplex>((resolve, reject) => {
      const socket = connect({ host: '127.0.0.1', port, noDelay: true })
      socket.once('error', reject)
      socket.once('connect', () => {
        socket.off('error', reject)
        resolve(socket)
      })
    })

  const dial = async (address: string, port: number): Promise<Duplex> => {
    const host = findHost(address, port)
    if (host !== undefined && host.route.via.length === 0 && host.node.reachable(address))
      return loopback(host.node.port)
    await clock.sleep(dialTimeoutMs)
    throw networkError('ETIMEDOUT', address, port)
  }

  const jump = async (from: string, address: string, port: number): Promise<Duplex | null> => {
    const host = findHost(address, port)
    if (host === undefined || !host.node.reachable(address)) return null
    const canJump = host.route.via.length === 0 || host.route.via.includes(from)
    return canJump ? loopback(host.node.port).catch(() => null) : null
  }

  mkdirSync(join(shared, 'pve'), { recursive: true })
  const isNode = ({ platform, kind }: HostConfigBundle) => platform === 'proxmox' && kind === 'node'
  const isClustered = proxmox === 'clustered' || (configured !== undefined && hasCorosync(rendering))
  const cluster = isClustered ? createSimulatedCluster(labFolder, rendering.lab) : null
  const isUncreated = (name: string) => (uncreatedGuests === undefined ? !isClustered : uncreatedGuests.includes(name))
  const creatableGuests = Object.entries(rendering.guests ?? {})
  const missing = Object.fromEntries(creatableGuests.filter(([name]) => isUncreated(name)))
  for (const [name, bundle] of Object.entries(rendering.hosts)) {
    const place = join(labFolder, hostFolderName(name))
    mkdirSync(place, { recursive: true })
    installSimulatedDebian(
      place,
      bundle,
      rendering,
      shared,
      (extraEndpoints[name] ?? []).map(({ address }) => address),
    )
    if (isNode(bundle)) {
      installSimulatedProxmox(place, name, client.publicKey)
      cluster?.addHost(place)
    }
    if (configured !== undefined) preconfigureSimulatedHost(place, bundle, rendering, configured)
    if (!isNode(bundle)) continue
    for (const [guest, how] of creatableGuests)
      if (!Object.hasOwn(missing, guest)) writeSimulatedGuestConfig(place, how)
  }
  cluster?.finish()
  const nodeFolders = Object.values(rendering.hosts)
    .filter(isNode)
    .map(({ host }) => join(labFolder, hostFolderName(host)))
  const syncGuests = createSimulatedGuestPowerSync(missing, nodeFolders, (name) => nodes.get(name)?.node)
  const changed = () => {
    trees.poll()
    syncGuests()
  }
  // Poll, so that other hosts see a change even while the command that made it is still running.
  const poller = setInterval(changed, 100).unref()
  const started = Object.entries(rendering.hosts).map(async ([name, bundle]) => {
    const { way } = bundle
    const isStrict = isNode(bundle)
    const isNew = Object.hasOwn(missing, name)
    const hostKey = isStrict || isNew ? loadOrCreateSshHostKey(join(labFolder, name)) : generateSshKeyPair()
    const endpoints = [...listSshRouteEndpoints(way), ...(extraEndpoints[name] ?? [])]
    // The key of a new guest is omitted, because the deployer learns it when it creates the guest.
    if (!isNew)
      knownHostsLines.push(
        ...endpoints.map(({ address, port }) => `${knownHostsName(address, port)} ${hostKey.publicKey}\n`),
      )
    const options = {
      name,
      users: [way.user, ...(extraEndpoints[name] ?? []).flatMap(({ user = [] }) => user)] as const,
      folder: join(labFolder, name),
      shared: [join(shared, 'pve')],
      shims: join(shared, 'bin'),
    }
    const node = await startSimulatedHost({
      ...options,
      hostKey,
      isAuthorized: (key) =>
        (isStrict && way.user === 'root') || isNew
          ? isAuthorizedRootKey(join(labFolder, name), key)
          : key === client.publicKey.split(' ')[1],
      clock,
      processes,
      jump,
      onChange: changed,
    })
    if (isNew) await node.node.kill()
    nodes.set(name, { ...node, route: way, endpoints })
  })
  await Promise.all(started)

  const node = (host: string): SimulatedHost => {
    const found = nodes.get(host)
    if (found === undefined)
      throw new Error(`the lab has no host ${JSON.stringify(host)}; its hosts are ${[...nodes.keys()].join(', ')}`)
    return found.node
  }
  return {
    dial,
    knownHosts: knownHostsLines.join(''),
    privateKey: client.privateKey,
    clock,
    folder: (host) => node(host).folder,
    node,
    messages: () => sumBy([...nodes.values()], (host) => host.node.messages()),
    async close(how) {
      clearInterval(poller)
      await Promise.all([...nodes.values()].map((host) => host.close(how === undefined)))
      await processes.close()
    },
  }
}

function hasCorosync({ hosts }: LabRendering): boolean {
  return Object.values(hosts).some(({ parts }) =>
    parts.some(({ files }) => files.some(({ path }) => path === corosyncConf)),
  )
}

function includesEndpoint(
  endpoints: readonly SimulatedSshEndpoint[],
  { address, port }: SimulatedSshEndpoint,
): boolean {
  return endpoints.some((endpoint) => endpoint.address === address && endpoint.port === port)
}

/** Returns the ports that sshd loaded at its last reload or restart, or the port from the lab if there was none yet. */
function sshdPorts(root: string, port: number): readonly number[] {
  const file = join(root, simStateFolder, 'loaded/ssh')
  if (!existsSync(file)) return [port]
  const ports = readLines(file)
  return ports.length === 0 ? [22] : ports.map(Number)
}

function readLines(file: string): readonly string[] {
  return readFileSync(file, 'utf8').split('\n').filter(Boolean)
}

/** Includes the port unless it is 22, as described in sshd(8). */
function knownHostsName(address: string, port: number): string {
  return port === 22 ? address : `[${address}]:${port}`
}

/** Throws unless the name is safe to use as a folder name. */
function hostFolderName(name: string): string {
  if (/^[A-Za-z0-9][A-Za-z0-9.-]*$/.test(name)) return name
  throw new Error(`the host name ${JSON.stringify(name)} cannot be used as a folder name`)
}

function networkError(code: string, address: string, port: number): Error {
  return Object.assign(new Error(`connect ${code} ${address}:${port}`), { code, address, port, syscall: 'connect' })
}
