/** Asks a node how to reach a guest: through which socket, and at which address. */
import { isIPv4 } from 'node:net'
import { isPlaceholderAddress, type SshEndpoint } from '../bundle/ssh-route.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { refused } from '../failure.ts'
import { sshEndpointUnreachableError } from './connect-errors.ts'
import type { SocketDialer } from './login.ts'
import { rootShellCommand } from './remote.ts'
import type { SshConnection } from './connection.ts'
import agentScript from './guest-agent.sh'
import tunnelScript from './guest-tunnel.sh'
import { listOrderedEndpoints, type OrderedSshRoute } from './routes.ts'

export interface JumpNode {
  readonly name: string
  readonly connection: SshConnection
}

/** qm gets 40 s, because it needs more than 20 s on a busy node. */
const locateTimeoutMs = 55_000

const locateFunctions = { namespace: 'locate_container', agent: 'locate_dhcp_vm', link: 'locate_vm' } as const

/**
 * Also reaches guests that their node cannot simply connect to; see `SshRoute.indirect`. Throws a FailureError for the
 * node if another node has the guest, so that the caller tries the next one.
 */
export async function createGuestDialer(host: string, { indirect }: SshRoute, jump: JumpNode): Promise<SocketDialer> {
  const { name: node, connection } = jump
  const forward: SocketDialer = (address, port) => connection.forward(address, port)
  if (indirect === undefined) return forward
  const { through, vmid, addresses } = indirect
  const run = (call: string) =>
    [rootShellCommand(connection.endpoint), `${agentScript.text}\n${tunnelScript.text}\n${call}\n`] as const
  const locate = `${locateFunctions[through]} ${vmid}`
  const { stdout } = await connection.exec(...run(locate), locateTimeoutMs)
  const [place = '', owner = ''] = stdout.split(/\s+/)
  if (place === 'elsewhere')
    throw refused('guest-unreachable', node, {
      what: `${host} is on ${owner}, and can only be reached through that node`,
      next: `check that ${owner} is reachable`,
      host: node,
    })
  if (place !== 'local') return forward
  if (through === 'agent') {
    const reported = [...stdout.matchAll(/^address (\S+)$/gm)].map(([, ip = '']) => ip).filter((ip) => isIPv4(ip))
    return (address, port) =>
      isPlaceholderAddress(address) ? forwardToAny(host, vmid, reported, port, forward) : forward(address, port)
  }
  return (address, port) => {
    if (addresses !== undefined && !addresses.includes(address)) return forward(address, port)
    const ip = address.replaceAll(/[^\da-f:.]/gi, '')
    if (through === 'link') return connection.openSshStream(...run(`connect_on_link ${vmid} '${ip}' ${port}`))
    const target = isPlaceholderAddress(address) ? '127.0.0.1' : ip
    // With plain TCP, socat 1.8 rejects even 127.0.0.1 until the container has another IPv4 address.
    const socatAddress = isIPv4(target) ? `TCP4:${target}` : `TCP6:[${target}]`
    return connection.openSshStream(...run(`connect_in_container ${vmid} '${socatAddress}' ${port}`))
  }
}

async function forwardToAny(
  host: string,
  vmid: number,
  addresses: readonly string[],
  port: number,
  forward: SocketDialer,
): ReturnType<SocketDialer> {
  const [first, ...others] = addresses
  if (first === undefined) {
    const why = `its node does not know its address; start qemu-guest-agent in VM ${vmid}, or enter a reserved address in guests/${host}.yaml`
    throw sshEndpointUnreachableError(host, 'its DHCP address', why, null)
  }
  const socket = forward(first, port)
  return await (others.length === 0 ? socket : socket.catch(() => forwardToAny(host, vmid, others, port, forward)))
}

/**
 * Returns the route to the guest's current addresses. If a VM's new address takes effect only after a restart, the old
 * one is used. If the guest has none of the route's addresses, for example after an interrupted run, its actual
 * addresses are tried last. `current` is the result of `queryGuestAddresses`.
 */
export function resolveCurrentGuestRoute(
  route: OrderedSshRoute,
  current: ReadonlyMap<string, string>,
): OrderedSshRoute {
  const addresses = [...current.values()].toSorted()
  const toCurrent = (entry: SshEndpoint) => ({ ...entry, address: current.get(entry.address) ?? entry.address })
  const known = listOrderedEndpoints(route).map(toCurrent)
  const hasKnownAddress = known.some(({ address }) => addresses.includes(address))
  const others = hasKnownAddress ? [] : known.flatMap((entry) => addresses.map((address) => ({ ...entry, address })))
  const distinct = new Map([...known, ...others].map((entry) => [JSON.stringify(entry), entry]))
  return { ...route, endpoints: [...distinct.values()] }
}
