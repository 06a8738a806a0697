/** Connections to hosts over SSH, directly or through a node: whom to ask, in which turn, and how often. */
import { connect as connectSocket, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ConnectConfig } from 'ssh2'
import { ssh2 } from './library.ts'
import type { Route } from './addresses.ts'
import type { ConnectOptions, Connect, Remote } from './remote.ts'
import { type Enter, enterInTurn } from './enter-in-turn.ts'
import { FailureError } from '../../failure.ts'
import { AnsweredError } from './answered.ts'
import {
  TurnedAwayError,
  HostKeyError,
  away,
  connectionFailureReason,
  unknownKey,
  refusal,
  turnedAway,
  notReached,
  plain,
} from './unreached.ts'
import { entriesOf, type Entry } from '../../bundle/entry.ts'
import { placeOf } from './known-hosts.ts'
import { listenForRefusal } from './greeting.ts'
import { within, connection } from './connection.ts'
import { guestRoute } from './guest-route.ts'
import { publicKeysOf } from './private-key.ts'
import { toldKeys } from './told-keys.ts'
import type { LoggedIn } from './uploads.ts'

/** For one run: who comes in to the same place comes in turn. */
export interface Opening extends ConnectOptions {
  readonly enter: Enter
}

/**
 * Where too many were on their way in, some more moments are enough. Since OpenSSH 9.8 a server shuts out a client of whom 15 connections ended without a
 * login, for about as many seconds (sshd_config(5), PerSourcePenalties: noauth and min), and some calls of `trust` are enough for that. Whom it
 * shuts out for longer is told so after these 30 s.
 */
const again: readonly number[] = [300, 700, 1500, 2500, 5000, 10_000, 10_000]

/** Not all at the same moment again. */
const aboutMs = (ms: number) => sleep(ms * (0.75 + Math.random() / 2))

export function opening(options: ConnectOptions): Opening {
  const isAway = (error: unknown) =>
    error instanceof FailureError && !(error instanceof AnsweredError) && !(error instanceof TurnedAwayError)
  return { ...options, enter: enterInTurn(isAway) }
}

/** Connections to the hosts of a lab, directly or through any one of the nodes that their way names. */
export function connector(given: ConnectOptions): Connect {
  const options = opening(given)
  return (host, way) =>
    along(host, way, options, async (dial, hangUp, node) => {
      const route = node === null ? way : await guestRoute(way, node.connection)
      const remote = await direct(
        host,
        route,
        dial,
        node === null ? options : await knowing(host, route, node, options),
      )
      remote.onClose(hangUp)
      return remote
    })
}

/** Hands over what opens byte streams to the host, and what closes the connection that they lead through; the next node is tried where one is no way. */
export async function along<T>(
  host: string,
  way: Route,
  options: Opening,
  use: (dial: Dial, hangUp: () => void, node: Node | null) => Promise<T>,
): Promise<T> {
  if (way.via.length === 0) return use(options.dial ?? dialTcp, () => {}, null)
  const tried: string[] = []
  const causes: FailureError[] = []
  for (const via of way.via) {
    const jumpWay = options.ways[via]
    if (jumpWay === undefined || jumpWay.via.length > 0) continue
    let jump: Connection | null = null
    try {
      jump = await direct(via, jumpWay, options.dial ?? dialTcp, options)
      const through = jump
      return await use(
        (address, port) => through.forward(address, port),
        () => through.close(),
        { name: via, connection: through },
      )
    } catch (error) {
      jump?.close()
      if (!(error instanceof FailureError) || error.host === host) throw error
      causes.push(error)
      tried.push(`through ${via}: ${error.failure.what}`)
    }
  }
  throw away(host, way, tried.join('; '), causes)
}

/** A node that is gone through. */
interface Node {
  readonly name: string
  readonly connection: Connection
}

/** With the keys that a guest's node tells of it, where nobody has pinned any. */
async function knowing(host: string, way: Route, node: Node, options: Opening): Promise<Opening> {
  if (way.guest === undefined) return options
  const entries = [way, options.ways[host] ?? way].flatMap((each: Route) => each.entries ?? entriesOf(each))
  const keysOf = ({ address, port }: Pick<Entry, 'address' | 'port'>) => options.knownHosts.keysFor(address, port)
  const pinned = entries.map(keysOf).find(({ types }) => types.length > 0)
  if (pinned !== undefined) {
    // A guest keeps its keys when its address changes.
    const keysFor = (address: string, port: number) =>
      keysOf({ address, port }).types.length > 0 ? keysOf({ address, port }) : pinned
    return { ...options, knownHosts: { keysFor } }
  }
  const told = await toldKeys(host, way.guest, node.name, node.connection)
  if (told.kind === 'keys') return { ...options, knownHosts: told.knownHosts }
  const home = options.ways[told.node]
  if (home === undefined) throw away(host, way, `${told.node} has it, which is no node of the lab`)
  const other = await direct(told.node, home, options.dial ?? dialTcp, options)
  try {
    const there = await toldKeys(host, way.guest, told.node, other)
    if (there.kind === 'keys') return { ...options, knownHosts: there.knownHosts }
    throw away(host, way, `it is moving from ${told.node} to ${there.node}`)
  } finally {
    other.close()
  }
}

async function direct(host: string, way: Route, dial: Dial, options: Opening): Promise<Connection> {
  const tried: string[] = []
  const causes: FailureError[] = []
  const entries = way.entries ?? entriesOf(way)
  const isOnePort = new Set(entries.map(({ port }) => port)).size === 1
  for (const entry of entries) {
    const { address, port } = entry
    try {
      return await open(host, entry, dial, options)
    } catch (error) {
      // A key that is not the pinned one, or is refused, is no better by another address.
      if (!(error instanceof FailureError) || error.host === host) throw error
      if (error instanceof HostKeyError && entries.length === 1) throw error
      causes.push(error)
      const place = isOnePort ? address : `${address} port ${port}`
      tried.push(`${place}: ${connectionFailureReason(error, host, address)}`)
    }
  }
  throw away(host, way, tried.length > 0 ? tried.join('; ') : 'it has no management address', causes)
}

export type Dial = (address: string, port: number) => Promise<Duplex>

export interface Connection extends Remote {
  forward(address: string, port: number): Promise<Duplex>
  onClose(then: () => void): void
}

function open(host: string, entry: Entry, dial: Dial, options: Opening): Promise<Connection> {
  return entered(entry, options, () => openOnce(host, entry, dial, options))
}

/** Begins a connection when it is its turn, and again where sshd turned it away. */
export async function entered<T>(
  { address, port }: Entry,
  { enter, pause = aboutMs }: Opening,
  begin: () => Promise<T>,
) {
  for (const ms of again) {
    try {
      return await enter(placeOf(address, port), begin)
    } catch (error) {
      if (!(error instanceof TurnedAwayError)) throw error
      await pause(ms)
    }
  }
  return await enter(placeOf(address, port), begin)
}

async function openOnce(host: string, entry: Entry, dial: Dial, options: Opening): Promise<Connection> {
  const { client } = await logIn(host, entry, dial, options, async (config) => {
    const ssh = new (ssh2().Client)()
    const lost = new Promise<never>((_, reject) => {
      ssh.on('error', (error: Error) => reject(error))
      ssh.on('close', () => reject(new Error('the connection was closed')))
    })
    const ready = new Promise<void>((resolve) => ssh.once('ready', resolve))
    ssh.connect(config)
    await Promise.race([ready, lost])
    return { ssh, lost }
  })
  // Most connections bring no files, and the library for those is loaded when the first does.
  const uploads = async () => {
    const { openUploads } = await import('./uploads.ts')
    return await entered(entry, options, () => openUploads(host, (begin) => logIn(host, entry, dial, options, begin)))
  }
  return { ...connection(host, entry, client.ssh, client.lost, uploads), keys: () => publicKeysOf(options.identity) }
}

/** `begin`: has a client connect, and waits until it is logged in. Throws a FailureError that says why nobody was let in. */
async function logIn<T>(
  host: string,
  entry: Entry,
  dial: Dial,
  options: ConnectOptions,
  begin: (config: ConnectConfig) => Promise<T>,
): Promise<LoggedIn<T>> {
  const { address, port, user } = entry
  const ms = options.connectMs ?? 15_000
  const pinned = options.knownHosts.keysFor(address, port)
  if (pinned.types.length === 0) throw unknownKey(host, address, port, null)
  const sock = await dialled(host, entry, dial, ms)
  // Without this every answer waits for the last one's acknowledgement: 40 ms each.
  if (sock instanceof Socket) sock.setNoDelay(true)
  // Not while logging in: a library that cannot be loaded must not pass for a host that is away.
  ssh2()
  let shown: Buffer | null = null
  const config: ConnectConfig = {
    sock,
    username: user,
    ...('agent' in options.identity ? { agent: options.identity.agent } : { privateKey: options.identity.privateKey }),
    // It would ask first whether anybody may come in without a key, which takes another round trip.
    authHandler: ['agent' in options.identity ? 'agent' : 'publickey'],
    readyTimeout: ms,
    keepaliveInterval: options.keepaliveMs ?? 5000,
    keepaliveCountMax: 3,
    algorithms: { serverHostKey: algorithmsFor(pinned.types) as never },
    hostVerifier: (key: Buffer) => {
      shown = key
      return pinned.judge(key) === 'known'
    },
  }
  let refused: () => string | null = () => null
  try {
    const begun = begin(config)
    refused = listenForRefusal(sock)
    const client = await within(begun, ms, () => new Error(`no answer within ${ms / 1000} s`))
    return { client, hangUp: () => void sock.destroy() }
  } catch (error) {
    sock.destroy()
    if (shown !== null && pinned.judge(shown) !== 'known')
      throw unknownKey(host, address, port, shown, pinned.judge(shown))
    const why = refused()
    if (why === null) throw refusal(host, address, user, error)
    throw turnedAway(host, address, why)
  }
}

export function dialled(host: string, { address, port }: Entry, dial: Dial, ms: number): Promise<Duplex> {
  return within(dial(address, port), ms, () => new Error(`no answer within ${ms / 1000} s`)).catch((error: unknown) => {
    throw error instanceof FailureError ? error : notReached(host, address, plain(error), error)
  })
}

function dialTcp(address: string, port: number): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = connectSocket({ host: address, port, noDelay: true, timeout: 15_000 })
    socket.once('connect', () => {
      socket.setTimeout(0)
      socket.removeAllListeners('error')
      resolve(socket)
    })
    socket.once('timeout', () => socket.destroy(new Error('no answer within 15 s')))
    socket.once('error', reject)
  })
}

/** An RSA key can sign with three hashes; SHA-1 is not asked for. */
function algorithmsFor(types: readonly string[]): readonly string[] {
  return types.flatMap((type) => (type === 'ssh-rsa' ? ['rsa-sha2-512', 'rsa-sha2-256'] : [type]))
}
