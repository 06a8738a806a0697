/** Finds the TCP ports of the rented nodes that accept a connection from outside the lab. */
import { isOpen } from '../../release/watch-ports.ts'
import type { ProxmoxNodes } from '../harness/nodes.ts'
import { servers } from '../harness/rented-lab.ts'

/** Tries each port on which a node listens, and `forwarded`. Returns the open ones as "ADDRESS:PORT". */
export async function scanNodes(nodes: ProxmoxNodes, forwarded: readonly number[]): Promise<readonly string[]> {
  const ofNodes = servers.map(async ({ name, address }) => {
    const listening = await nodes.sh(name, 'ss -Hltn | awk \'{ sub(/.*:/, "", $4); print $4 }\'')
    return [...new Set([...listening.split('\n').map(Number), ...forwarded])].map((port) => `${address}:${port}`)
  })
  const sockets = (await Promise.all(ofNodes)).flat().toSorted()
  const results = await Promise.all(sockets.map(isOpen))
  return sockets.filter((_, index) => results[index])
}
