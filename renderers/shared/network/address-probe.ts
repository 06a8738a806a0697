import type { Probe } from '../../renderer.ts'

/** Creates a probe that checks whether an IP address is assigned to a network interface. */
export function interfaceAddressProbe(ip: string, interfaceName: string, withinSeconds: number): Probe {
  return {
    title: `${ip} is on ${interfaceName}`,
    run: ['ip', '-o', 'addr', 'show', 'dev', interfaceName],
    exit: [0],
    stdout: String.raw`\sinet6? ${ip.replaceAll('.', String.raw`\.`)}/`,
    quote: String.raw`inet6? \S+`,
    withinSeconds,
  }
}
