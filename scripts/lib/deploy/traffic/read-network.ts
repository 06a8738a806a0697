/** Queries hosts for their sockets, addresses, routes and NAT rules, and parses the replies of host-script/traffic.sh. */
import pLimit from 'p-limit'
import { reasonOf } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { Session } from '../../hosts/session.ts'
import { maxConcurrentHosts } from '../../hosts/state/survey.ts'
import {
  queryHostNetworkSockets,
  type HostSocketListReply,
  type NamedCommandOutputs,
} from '../../hosts/client/inspection.ts'
import { HostRefusedCallError } from '../../hosts/call-errors.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { parseIptablesRedirects, type NatRedirect } from './nat-rules.ts'
import { parseNftRedirects } from './nft-redirects.ts'
import { parseIpOrSubnet } from './ranges.ts'

export interface HostNetwork extends HostSocketTable {
  readonly addresses: readonly LiveInterfaceAddress[]
  readonly hostRoutes?: readonly LiveHostRoute[]
  /** The DNAT rules, except those of the lab's port forwards. */
  readonly redirects?: readonly NatRedirect[]
  /** The source address of this run's SSH connection. Null if the host does not know it. */
  readonly deployer: string | null
  /** The public and cluster networks in /etc/pve/ceph.conf; null if the host has no such file. */
  readonly cephNetworks: readonly string[] | null
}

export type HostNetworks = ReadonlyMap<string, HostNetwork>

export interface HostSocketTable {
  /** Listening TCP sockets and unconnected UDP sockets. */
  readonly listeners: readonly SocketTableEntry[]
  readonly established: readonly SocketTableEntry[]
}

export interface SocketTableEntry {
  readonly protocol: 'tcp' | 'udp'
  readonly local: SocketEndpoint
  readonly peer: SocketEndpoint
}

export interface SocketEndpoint {
  /** Without brackets or zone. An IPv4-mapped address is converted to IPv4. "*" means any address of either family. */
  readonly ip: string
  /** 0 for the peer of a listener. */
  readonly port: number
}

export interface LiveInterfaceAddress {
  readonly interface: string
  readonly ip: string
  /** The directly connected subnet, as an address with its prefix. */
  readonly subnet: string
}

export interface LiveHostRoute {
  readonly peer: string
  readonly interface: string
}

export interface HostQueryResults<T> {
  readonly answers: ReadonlyMap<string, T>
  /** By host, the reason why there is no usable response. */
  readonly unreadable: ReadonlyMap<string, string>
}

/** A host did not respond to a query about its traffic, or the response cannot be parsed. */
class HostNetworkQueryError extends Error {
  override readonly name = 'HostNetworkQueryError'
}

export function readHostNetworks(session: Session, hosts: readonly string[]): Promise<HostQueryResults<HostNetwork>> {
  return queryEachHost(hosts, async (host) => parseNetwork(await queryHostNetworkSockets(session, host)))
}

/** Runs `query` for each host, and collects the failures instead of throwing them. */
export async function queryEachHost<T>(
  hosts: readonly string[],
  query: (host: string) => Promise<T>,
): Promise<HostQueryResults<T>> {
  const limit = pLimit(maxConcurrentHosts)
  const answers = new Map<string, T>()
  const unreadable = new Map<string, string>()
  const queryHost = async (host: string): Promise<void> => {
    try {
      answers.set(host, await query(host))
    } catch (error) {
      if (error instanceof HostNetworkQueryError) unreadable.set(host, error.message)
      else if (error instanceof HostRefusedCallError) unreadable.set(host, error.detail)
      else unreadable.set(host, reasonOf(error))
    }
  }
  await mapConcurrently(hosts, (host) => limit(queryHost, host))
  return { answers: sortByHost(answers), unreadable: sortByHost(unreadable) }
}

function sortByHost<T>(map: ReadonlyMap<string, T>): ReadonlyMap<string, T> {
  return new Map([...map].toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

function parseNetwork({ output: outputs, client: { connection } }: HostSocketListReply): HostNetwork {
  const [client = ''] = connection?.split(/[ %]/) ?? []
  const ceph = optionalCommandOutput(outputs, 'ceph', 'reading /etc/pve/ceph.conf')
  return {
    ...parseSsSocketTable(requiredCommandOutput(outputs, 'sockets', '"ss -Htuna"')),
    addresses: parseInterfaceAddresses(outputs),
    hostRoutes: parseHostRoutes(optionalCommandOutput(outputs, 'routes', '"ip route show"') ?? ''),
    redirects: parseRedirects(outputs),
    deployer: parseIpOrSubnet(client) === null ? null : client,
    cephNetworks: ceph?.split(/[\s,=]+/).filter((word) => parseIpOrSubnet(word) !== null) ?? null,
  }
}

function parseRedirects(outputs: NamedCommandOutputs): readonly NatRedirect[] {
  const names = outputs.map(({ name }) => name).filter((name) => name.endsWith('-save'))
  const saved = names.map((name) => requiredCommandOutput(outputs, name, `"${name} -t nat"`))
  const tables = optionalCommandOutput(outputs, 'nft', '"nft -j list table"') ?? ''
  return [...saved.flatMap(parseIptablesRedirects), ...parseNftRedirects(tables)]
}

const transientStates = /^(?:SYN-(?:SENT|RECV)|FIN-WAIT-[12]|TIME-WAIT|CLOSE-WAIT|LAST-ACK|CLOSING|UNCONN|UNKNOWN)$/

/** Parses `ss -Htuna`. Throws for an unknown line, so that a corrupt response never counts as "no connections". */
export function parseSsSocketTable(output: string): HostSocketTable {
  const listeners: SocketTableEntry[] = []
  const established: SocketTableEntry[] = []
  for (const line of output.split('\n')) {
    if (line.trim() === '') continue
    const [netid, state = '', , , localText = '', peerText = ''] = line.trim().split(/\s+/)
    const protocol = netid === 'mptcp' ? 'tcp' : netid
    const local = parseEndpoint(localText)
    const peer = parseEndpoint(peerText)
    if ((protocol !== 'tcp' && protocol !== 'udp') || local === null || peer === null) throw invalidLineError(line)
    if (state === (protocol === 'tcp' ? 'LISTEN' : 'UNCONN')) listeners.push({ protocol, local, peer })
    else if (state === 'ESTAB' && peer.ip !== '*') established.push({ protocol, local, peer })
    else if (!transientStates.test(state)) throw invalidLineError(line)
  }
  if (listeners.some(({ protocol }) => protocol === 'tcp')) return { listeners, established }
  throw new HostNetworkQueryError('"ss -Htuna" lists no listening TCP socket, not even that of sshd')
}

/** Accepts forms such as "192.0.2.1:22", "[::ffff:192.0.2.1]:22", "[fe80::1]%eno1:22", "*%lo:53" and "0.0.0.0:*". */
function parseEndpoint(text: string): SocketEndpoint | null {
  const [, address, port] = /^(.+):(\d{1,5}|\*)$/.exec(text) ?? []
  if (address === undefined) return null
  const ip = address
    .replace(/%.*/, '')
    .replaceAll(/^\[|\]$/g, '')
    .replace(/^::ffff:(?=\d+\.)/i, '')
  // IPv6 addresses that end in dotted decimal, such as those of NAT64, are valid too.
  const isValid = ip === '*' || parseIpOrSubnet(ip.replace(/:\d+(?:\.\d+){3}$/, ':0:0')) !== null
  return isValid ? { ip, port: port === '*' ? 0 : Number(port) } : null
}

function invalidLineError(line: string): HostNetworkQueryError {
  const quoted = JSON.stringify(truncateOutput(line, 120))
  return new HostNetworkQueryError(`"ss -Htuna" printed a line that cannot be parsed: ${quoted}`)
}

/** Throws a HostNetworkQueryError if the host's response contains no address. */
export function parseInterfaceAddresses(outputs: NamedCommandOutputs): readonly LiveInterfaceAddress[] {
  const output = requiredCommandOutput(outputs, 'addresses', '"ip -o addr show"')
  const lines = output.matchAll(/^\d+: (\S+)\s+inet6? ([\da-f.:]+)(\/\d+)?(?: peer ([\da-f.:/]+))?/gm)
  const addresses: LiveInterfaceAddress[] = []
  for (const [, name = '', ip = '', prefix = '', peer] of lines)
    addresses.push({ interface: name, ip, subnet: peer ?? `${ip}${prefix}` })
  if (addresses.length === 0) throw new HostNetworkQueryError('"ip -o addr show" lists no address')
  return addresses
}

/** Parses `ip -o route show`. A multipath route gives one entry for each next hop. */
function parseHostRoutes(output: string): readonly LiveHostRoute[] {
  return [...output.matchAll(/^([\da-f]*[.:][\da-f.:]+)( .*)/gm)].flatMap(([, peer = '', rest = '']) =>
    (rest.match(/(?<= dev )\S+/g) ?? []).map((name) => ({ peer, interface: name })),
  )
}

/**
 * Returns the command's output, or null if the host did not run it. Throws a HostNetworkQueryError if the command
 * failed. `title` names the command in messages.
 */
export function optionalCommandOutput(outputs: NamedCommandOutputs, name: string, title: string): string | null {
  const output = outputs.find((each) => each.name === name)
  if (output === undefined) return null
  const { exit, stdout, stderr } = output
  if (exit === 0) return stdout
  const reason = truncateOutput(stderr.trim(), 200)
  throw new HostNetworkQueryError(`${title} failed (exit ${exit})${reason === '' ? '' : `: ${reason}`}`)
}

/** Like optionalCommandOutput, but also throws if the host did not run the command. */
export function requiredCommandOutput(outputs: NamedCommandOutputs, name: string, title: string): string {
  const output = optionalCommandOutput(outputs, name, title)
  if (output === null) throw new HostNetworkQueryError(`the output of ${title} is missing`)
  return output
}
