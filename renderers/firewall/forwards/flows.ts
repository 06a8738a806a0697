import type { Flow, Lab } from '../../renderer.ts'
import { isClientAddressKept } from './client-address.ts'
import { listPortForwards, listPublicAddresses, type PortForward } from './routes.ts'

/** The names of the user's flows contain no space, so they never start with this. */
export const forwardTitlePrefix = 'forward '

/** Lets each guest accept its forwarded ports from the nodes, and from the clients if their addresses are kept. */
export function portForwardFlows(lab: Lab): readonly Flow[] {
  return listPortForwards(lab).flatMap((forward) => {
    const { name, definition, routes, sources } = forward
    const clients = sources?.flatMap(({ from }) => from ?? []) ?? null
    const nodeAddresses = routes.map(({ nodeAddress }) => nodeAddress)
    const unchanged = isClientAddressKept(lab, forward) ? clients : []
    return forward.traffic.map(({ protocol, ports }) => {
      const publicPorts = ports.map((port) => [port].flat().join('–')).join(', ')
      return {
        title: `${forwardTitlePrefix}${name}`,
        from: unchanged === null ? null : [...nodeAddresses, ...unchanged],
        network: null,
        to: [definition.guest],
        traffic: [{ protocol, ports: definition.port === undefined ? ports : [definition.port] }],
        forwarded: { from: clients, via: `port ${publicPorts} of ${describeNodes(lab, forward)}` },
      }
    })
  })
}

/** Says so if the nodes have public addresses of a family that is not forwarded. */
function describeNodes(lab: Lab, { nodes, routes }: PortForward): string {
  const missing = ([4, 6] as const).find(
    (family) =>
      routes.every((route) => route.family !== family) &&
      nodes.some((node) => listPublicAddresses(lab, node, family).length > 0),
  )
  const names = nodes.map(({ name }) => name).join(', ')
  return missing === undefined ? names : `${names} (not over IPv${missing})`
}
