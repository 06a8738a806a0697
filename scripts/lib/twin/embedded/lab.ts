/** An embedded lab: one real SSH server per host, in this process, over a folder per host. For the demo and for tests; never a rehearsal. */
import { spawnSync } from 'node:child_process'
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { PerHost } from '../../../../renderers/renderer.ts'
import { entriesOf, type Entry } from '../../bundle/entry.ts'
import type { Secrets } from '../../bundle/fill.ts'
import type { Bundle, Rendering, Way } from '../../bundle/rendering.ts'
import { packageRoot } from '../../roots.ts'
import type { Clock } from '../../deployment/clock.ts'
import { pacedClock } from './clock.ts'
import { configure } from './configure.ts'
import { formCluster } from './clustered.ts'
import { furnish, simFolder } from './furnish.ts'
import { hostKeyOf, installProxmox } from './installed.ts'
import { letsRootIn } from './login.ts'
import { followGuests, liveAddresses, writeDefinition } from './made-guests.ts'
import { startNode, type EmbeddedNode, type StartedNode } from './node.ts'
import { startProcesses } from './processes.ts'
import { newKeyPair } from './server.ts'
import { followTrees } from './trees.ts'

export interface EmbeddedLabOptions {
  /** The hosts, what they need, and where they are reached. */
  readonly rendering: Rendering
  /** Created where it is missing. One folder per host; nothing outside of it is touched. */
  readonly folder: string
  /** The hosts already hold what the rendering says, with these secrets, as if set up by hand. Without it they are bare. */
  readonly configured?: Secrets
  /**
   * How nodes with Proxmox VE are found. 'as-installed', also where it is left out: each has an /etc/pve of its own, and a cluster is made with pvecm;
   * hosts that are `configured` are in one where their lab has corosync. 'clustered': they are in one already.
   */
  readonly proxmox?: 'as-installed' | 'clustered'
  /** Guests that do not exist yet. Where it is left out: all that the lab says how to make, unless the nodes are in a cluster already. */
  readonly unmade?: readonly string[]
  /** Where hosts could be let in besides: addresses that the provider brings to them, and ports. Their keys are in `knownHosts`. */
  readonly besides?: PerHost<readonly Place[]>
  /** How much faster than the wall clock the lab's time runs. */
  readonly pace: number
}

/** Where somebody can be let in. */
export type Place = Pick<Entry, 'address' | 'port'> & Partial<Pick<Entry, 'user'>>

export interface EmbeddedLab {
  /** A connection to a host by one of its management addresses; rejects with the error that a real network gives. */
  dial(address: string, port: number): Promise<Duplex>
  /** OpenSSH's known_hosts, with every host's addresses. */
  readonly knownHosts: string
  /** The only key that may log in, in OpenSSH's format; made at the start and never written to a file. */
  readonly privateKey: string
  readonly clock: Clock
  /** A host's folder: its "/". */
  folder(host: string): string
  node(host: string): EmbeddedNode
  /** Messages to all hosts since the start. */
  messages(): number
  /** Ends all connections, programs and timers. The folders stay; `'for good'`: nobody will switch them on again, which is quicker. */
  close(how?: 'for good'): Promise<void>
}

/** The simulated programs. */
export const shims = join(packageRoot, 'scripts/lib/twin/embedded/bin')

/** Programs that need not be simulated for root where this machine has every user that a file belongs to: the real ones do it, and faster. */
const ownership = ['chgrp', 'chown', 'install', 'stat']

const corosyncConf = '/etc/pve/corosync.conf'

/** How long a packet to a host that is not there is waited for, in the lab's time. */
const dialTimeoutMs = 10_000

export async function startEmbeddedLab({
  rendering,
  folder,
  pace,
  configured,
  besides = {},
  proxmox = 'as-installed',
  unmade,
}: EmbeddedLabOptions): Promise<EmbeddedLab> {
  const clock = pacedClock(pace)
  mkdirSync(folder, { recursive: true })
  const top = realpathSync(folder)
  const shared = join(top, '.lab')
  rmSync(join(shared, 'bin'), { recursive: true, force: true })
  // A copy: an installed package need not be executable, and what runs is shown beside the hosts.
  cpSync(shims, join(shared, 'bin'), { recursive: true })
  for (const name of readdirSync(join(shared, 'bin'))) chmodSync(join(shared, 'bin', name), 0o755)
  if (canOwn(rendering)) for (const name of ownership) rmSync(join(shared, 'bin', name))
  const client = newKeyPair()
  const processes = startProcesses()
  const nodes = new Map<string, StartedNode & { readonly way: Way; readonly places: readonly Place[] }>()
  const known: string[] = []
  const trees = followTrees(shared, () => [...nodes.values()])

  const hostAt = (address: string, port: number) =>
    [...nodes].find(
      ([
        name,
        {
          way,
          node: { folder: root },
          places,
        },
      ]) => {
        const guest = rendering.guests?.[name]
        if (guest !== undefined)
          return (
            liveAddresses(guest, homes, way.addresses).includes(address) &&
            places.some((place) => place.port === port) &&
            listensAt(root, way.port).includes(port)
          )
        const isBrought = way.addresses.includes(address) || linesOf(join(root, simFolder, 'routed')).includes(address)
        return isBrought && isPlace(places, { address, port }) && listensAt(root, way.port).includes(port)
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
    const host = hostAt(address, port)
    if (host !== undefined && host.way.via.length === 0 && host.node.reachable(address)) return loopback(host.node.port)
    await clock.sleep(dialTimeoutMs)
    throw networkError('ETIMEDOUT', address, port)
  }

  const jump = async (from: string, address: string, port: number): Promise<Duplex | null> => {
    const host = hostAt(address, port)
    if (host === undefined || !host.node.reachable(address)) return null
    const isNear = host.way.via.length === 0 || host.way.via.includes(from)
    return isNear ? loopback(host.node.port).catch(() => null) : null
  }

  mkdirSync(join(shared, 'pve'), { recursive: true })
  const isNode = ({ platform, kind }: Bundle) => platform === 'proxmox' && kind === 'node'
  const isTogether = proxmox === 'clustered' || (configured !== undefined && hasCorosync(rendering))
  const forming = isTogether ? formCluster(top, rendering.lab) : null
  const isUnmade = (name: string) => (unmade === undefined ? !isTogether : unmade.includes(name))
  const makable = Object.entries(rendering.guests ?? {})
  const missing = Object.fromEntries(makable.filter(([name]) => isUnmade(name)))
  for (const [name, bundle] of Object.entries(rendering.hosts)) {
    const place = join(top, hostName(name))
    mkdirSync(place, { recursive: true })
    furnish(
      place,
      bundle,
      rendering,
      shared,
      (besides[name] ?? []).map(({ address }) => address),
    )
    if (isNode(bundle)) {
      installProxmox(place, name, client.publicKey)
      forming?.enter(place)
    }
    if (configured !== undefined) configure(place, bundle, rendering, configured)
    if (!isNode(bundle)) continue
    for (const [guest, how] of makable) if (!Object.hasOwn(missing, guest)) writeDefinition(place, how)
  }
  forming?.end()
  const homes = Object.values(rendering.hosts)
    .filter(isNode)
    .map(({ host }) => join(top, hostName(host)))
  const follow = followGuests(missing, homes, (name) => nodes.get(name)?.node)
  const changed = () => {
    trees.look()
    follow()
  }
  // Others follow a change at once, also while the host that made it is still at work.
  const looking = setInterval(changed, 100).unref()
  const started = Object.entries(rendering.hosts).map(async ([name, bundle]) => {
    const { way } = bundle
    const isStrict = isNode(bundle)
    const isNew = Object.hasOwn(missing, name)
    const hostKey = isStrict || isNew ? hostKeyOf(join(top, name)) : newKeyPair()
    const places = [...entriesOf(way), ...(besides[name] ?? [])]
    // Whoever made it will be told its key.
    if (!isNew) known.push(...places.map(({ address, port }) => `${knownAs(address, port)} ${hostKey.publicKey}\n`))
    const options = {
      name,
      users: [way.user, ...(besides[name] ?? []).flatMap(({ user = [] }) => user)] as const,
      folder: join(top, name),
      shared: [join(shared, 'pve')],
      shims: join(shared, 'bin'),
    }
    const node = await startNode({
      ...options,
      hostKey,
      letsIn: (key) =>
        (isStrict && way.user === 'root') || isNew
          ? letsRootIn(join(top, name), key)
          : key === client.publicKey.split(' ')[1],
      clock,
      processes,
      jump,
      changed,
    })
    if (isNew) await node.node.kill()
    nodes.set(name, { ...node, way, places })
  })
  await Promise.all(started)

  const node = (host: string): EmbeddedNode => {
    const found = nodes.get(host)
    if (found === undefined)
      throw new Error(`the lab has no host ${JSON.stringify(host)}; it has ${[...nodes.keys()].join(', ')}`)
    return found.node
  }
  return {
    dial,
    knownHosts: known.join(''),
    privateKey: client.privateKey,
    clock,
    folder: (host) => node(host).folder,
    node,
    messages: () => [...nodes.values()].reduce((sum, host) => sum + host.node.messages(), 0),
    async close(how) {
      clearInterval(looking)
      await Promise.all([...nodes.values()].map((host) => host.close(how === undefined)))
      await processes.close()
    },
  }
}

function hasCorosync({ hosts }: Rendering): boolean {
  return Object.values(hosts).some(({ parts }) =>
    parts.some(({ files }) => files.some(({ path }) => path === corosyncConf)),
  )
}

function canOwn({ hosts }: Rendering): boolean {
  if (process.getuid?.() !== 0) return false
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const owners = new Set(files.filter(({ store }) => store === 'disk').map(({ owner }) => owner))
  return [...owners].every((owner) => {
    const [user = '', group = ''] = owner.split(':')
    return isKnown('passwd', user) && isKnown('group', group)
  })
}

/** Of this machine; it is asked once. */
const inDatabases = new Map<string, boolean>()

function isKnown(database: 'passwd' | 'group', name: string): boolean {
  const what = `${database} ${name}`
  const answer = inDatabases.get(what) ?? spawnSync('getent', [database, name]).status === 0
  inDatabases.set(what, answer)
  return answer
}

function isPlace(places: readonly Place[], { address, port }: Place): boolean {
  return places.some((place) => place.address === address && place.port === port)
}

/** The ports of sshd, as it read them when it was told something; until then the one that the lab knows. */
function listensAt(root: string, port: number): readonly number[] {
  const file = join(root, simFolder, 'loaded/ssh')
  if (!existsSync(file)) return [port]
  const ports = linesOf(file)
  return ports.length === 0 ? [22] : ports.map(Number)
}

function linesOf(file: string): readonly string[] {
  return readFileSync(file, 'utf8').split('\n').filter(Boolean)
}

/** As sshd(8) writes it: the port where it is not 22. */
function knownAs(address: string, port: number): string {
  return port === 22 ? address : `[${address}]:${port}`
}

/** A name that is a folder of its own. */
function hostName(name: string): string {
  if (/^[A-Za-z0-9][A-Za-z0-9.-]*$/.test(name)) return name
  throw new Error(`the host name ${JSON.stringify(name)} cannot be a folder's name`)
}

function networkError(code: string, address: string, port: number): Error {
  return Object.assign(new Error(`connect ${code} ${address}:${port}`), { code, address, port, syscall: 'connect' })
}
