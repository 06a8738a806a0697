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
