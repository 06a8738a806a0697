/** The output of `ss -Htuna`. */
import { clipped } from '../host/clip.ts'
import { UnreadableError } from './command-output.ts'
import { addressRange } from './ranges.ts'

export interface Endpoint {
  /** Without brackets and zone. An IPv4-mapped address is given as IPv4; "*" is any address of both families. */
  readonly ip: string
  /** 0 for the peer of a listener. */
  readonly port: number
}

export interface Socket {
  readonly protocol: 'tcp' | 'udp'
  readonly local: Endpoint
  readonly peer: Endpoint
}

export interface Sockets {
  /** Listening TCP sockets and unconnected UDP sockets. */
  readonly listeners: readonly Socket[]
  readonly established: readonly Socket[]
}

const transientStates = /^(?:SYN-(?:SENT|RECV)|FIN-WAIT-[12]|TIME-WAIT|CLOSE-WAIT|LAST-ACK|CLOSING|UNCONN|UNKNOWN)$/

/** Throws an UnreadableError for a line of any other form, so that a damaged answer never counts as "no connections". */
export function parseSockets(output: string): Sockets {
  const listeners: Socket[] = []
  const established: Socket[] = []
  for (const line of output.split('\n')) {
    if (line.trim() === '') continue
    const [netid, state = '', , , localText = '', peerText = ''] = line.trim().split(/\s+/)
    const protocol = netid === 'mptcp' ? 'tcp' : netid
    const [local, peer] = [parseEndpoint(localText), parseEndpoint(peerText)]
    if ((protocol !== 'tcp' && protocol !== 'udp') || local === null || peer === null) throw unreadable(line)
    if (state === (protocol === 'tcp' ? 'LISTEN' : 'UNCONN')) listeners.push({ protocol, local, peer })
    else if (state === 'ESTAB' && peer.ip !== '*') established.push({ protocol, local, peer })
    else if (!transientStates.test(state)) throw unreadable(line)
  }
  if (listeners.some(({ protocol }) => protocol === 'tcp')) return { listeners, established }
  throw new UnreadableError('"ss -Htuna" lists no listening TCP socket, not even that of sshd')
}

/** "192.0.2.1:22", "[::ffff:192.0.2.1]:22", "[fe80::1]%eno1:22", "*%lo:53", "0.0.0.0:*". */
function parseEndpoint(text: string): Endpoint | null {
  const [, address, port] = /^(.+):(\d{1,5}|\*)$/.exec(text) ?? []
  if (address === undefined) return null
  const ip = address
    .replace(/%.*/, '')
    .replaceAll(/^\[|\]$/g, '')
    .replace(/^::ffff:(?=\d+\.)/i, '')
  // IPv6 addresses that end in dotted decimal, such as those of NAT64, are valid too.
  const isValid = ip === '*' || addressRange(ip.replace(/:\d+(?:\.\d+){3}$/, ':0:0')) !== null
  return isValid ? { ip, port: port === '*' ? 0 : Number(port) } : null
}

function unreadable(line: string): UnreadableError {
  return new UnreadableError(`"ss -Htuna" printed a line that cannot be parsed: ${JSON.stringify(clipped(line, 120))}`)
}
