import { warningFinding, hostLabPath, type Renderer } from '../renderer.ts'
import { unique } from '../shared/collections.ts'

/**
 * Warns about VLANs and bonds in a lab without the interfaces service, because no installer creates them. Each is
 * reported once, at the first node that uses it.
 */
export const warnOfUnmanagedVlansAndBonds: NonNullable<Renderer['missed']> = ({ hosts }) => {
  const virtualPorts = Object.values(hosts).flatMap((host) =>
    host.kind === 'guest'
      ? []
      : Object.values(host.addresses).flatMap(({ network, port, bond }) =>
          port !== null && (bond !== undefined || /\.\d+$/.test(port)) ? [{ host, network, port }] : [],
        ),
  )
  return unique(virtualPorts.map(({ port }) => port)).map((port) => {
    const uses = virtualPorts.filter((use) => use.port === port)
    const { host, network } = uses[0]!
    const message = `quorate will not create ${port} on ${uses.map((use) => use.host.name).join(', ')}, because the lab does not manage /etc/network/interfaces`
    const help =
      'add "hosts: [nodes]" to services/interfaces.yaml, or create the interface on the nodes manually and accept this warning in lab.yaml'
    return warningFinding('port-not-set-up', hostLabPath(host, 'addresses', network, 'port'), message, help)
  })
}
