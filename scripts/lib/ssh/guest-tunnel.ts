/** Opens sockets to guests that their node cannot simply connect to. See `SshRoute.indirect`. */
import { isIPv4 } from 'node:net'
import { isPlaceholderAddress } from '../bundle/ssh-route.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { refused } from '../failure.ts'
import { sshEndpointUnreachableError } from './connect-errors.ts'
import type { SocketDialer } from './login.ts'
import { rootShellCommand } from './root-shell.ts'
import type { SshConnection } from './connection.ts'
import script from './guest-tunnel.sh'

/** qm gets 40 s, because it needs more than 20 s on a busy node. */
const locateTimeoutMs = 55_000

const locateFunctions = { namespace: 'locate_container', agent: 'locate_dhcp_vm', link: 'locate_vm' } as const

/** Throws a FailureError for the node if another node has the guest, so that the caller tries the next one. */
export async function createGuestDialer(
  host: string,
  { indirect }: SshRoute,
  node: string,
  connection: SshConnection,
): Promise<SocketDialer> {
  const forward: SocketDialer = (address, port) => connection.forward(address, port)
  if (indirect === undefined) return forward
  const { through, vmid, addresses } = indirect
  const run = (call: string) => [rootShellCommand(connection.endpoint), `${script.text}\n${call}\n`] as const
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
