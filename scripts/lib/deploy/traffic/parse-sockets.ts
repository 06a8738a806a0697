/** Parses the output of `ss -Htuna`. */
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { HostNetworkQueryError } from './command-output.ts'
import { parseIpOrSubnetAsRange } from './address-and-port-ranges.ts'

export interface SocketEndpoint {
  /**
   * The address without brackets or zone. An IPv4-mapped address is converted to IPv4. "*" means any address of either
   * family.
   */
  readonly ip: string
  /** 0 for the peer of a listener. */
  readonly port: number
}

export interface SocketTableEntry {
  readonly protocol: 'tcp' | 'udp'
  readonly local: SocketEndpoint
  readonly peer: SocketEndpoint
}

export interface HostSocketTable {
  /** Listening TCP sockets and unconnected UDP sockets. */
  readonly listeners: readonly SocketTableEntry[]
  readonly established: readonly SocketTableEntry[]
}

const transientStates = /^(?:SYN-(?:SENT|RECV)|FIN-WAIT-[12]|TIME-WAIT|CLOSE-WAIT|LAST-ACK|CLOSING|UNCONN|UNKNOWN)$/

/**
 * Throws a HostNetworkQueryError for an unrecognized line, so that a corrupt response never counts as "no connections".
 */
export function parseSsSocketTable(output: string): HostSocketTable {
  const listeners: SocketTableEntry[] = []
  const established: SocketTableEntry[] = []
  for (const line of output.split('\n')) {
    if (line.trim() === '') continue
    const [netid, state = '', , , localText = '', peerText = ''] = line.trim().split(/\s+/)
    const protocol = netid === 'mptcp' ? 'tcp' : netid
    const [local, peer] = [parseEndpoint(localText), parseEndpoint(peerText)]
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
  const isValid = ip === '*' || parseIpOrSubnetAsRange(ip.replace(/:\d+(?:\.\d+){3}$/, ':0:0')) !== null
  return isValid ? { ip, port: port === '*' ? 0 : Number(port) } : null
}

function invalidLineError(line: string): HostNetworkQueryError {
  return new HostNetworkQueryError(
    `"ss -Htuna" printed a line that cannot be parsed: ${JSON.stringify(truncateOutput(line, 120))}`,
  )
}
