/** Probes for the addresses and sockets of a host. */
import type { Probe } from '../../renderer.ts'
import { defineProbe } from '../model/defaults.ts'

/** Creates a probe that checks whether an IP address is assigned to a network interface. */
export function interfaceAddressProbe(ip: string, interfaceName: string, withinSeconds: number): Probe {
  return defineProbe({
    title: `${ip} is on ${interfaceName}`,
    run: ['ip', '-o', 'addr', 'show', 'dev', interfaceName],
    stdout: String.raw`\sinet6? ${ip.replaceAll('.', String.raw`\.`)}/`,
    quote: String.raw`inet6? \S+`,
    withinSeconds,
  })
}

/**
 * Creates a probe that checks for a listening TCP socket. `socket` is the address and port as ss prints them, with an
 * IPv6 address in brackets.
 */
export function tcpListenProbe(title: string, socket: string): Probe {
  return defineProbe({
    title,
    run: ['ss', '-Hltn', `sport = ${socket.slice(socket.lastIndexOf(':'))}`],
    stdout: String.raw`\s${socket.replaceAll(/[.[\]]/g, String.raw`\$&`)}\s`,
    quote: String.raw`(?<=^LISTEN +\d+ +\d+ +)\S+`,
    withinSeconds: 10,
  })
}
