/**
 * Finds the current address of a guest that quorate created, which may differ from its address in the lab. Any node can
 * report it.
 */
import { listSshRouteEndpoints } from '../bundle/ssh-route.ts'
import type { OrderedSshRoute } from './routes.ts'
import type { RemoteHostConnection } from './remote.ts'
import { rootShellCommand } from './root-shell.ts'
import script from './guest-host-keys.sh'

const queryTimeoutMs = 30_000

/**
 * Returns the route to the guest's current addresses. If a VM's new address takes effect only after a restart, the old
 * one is used. If the guest has none of the route's addresses, for example after an interrupted run, its actual
 * addresses are tried last.
 */
export async function resolveCurrentGuestSshRoute(
  route: OrderedSshRoute,
  node: RemoteHostConnection,
): Promise<OrderedSshRoute> {
  if (route.guest === undefined) return route
  const { stdout } = await node.exec(
    rootShellCommand(node.endpoint),
    `${script.text}\nprint_addresses ${route.guest.vmid}\n`,
    queryTimeoutMs,
  )
  const reported = [...stdout.matchAll(/^address (\S+) (\S+)$/gm)]
  const current = new Map(reported.map(([, configured = '', now = '']) => [configured, now]))
  const addresses = [...current.values()].toSorted()
  const known = (route.endpoints ?? listSshRouteEndpoints(route)).map((endpoint) => ({
    ...endpoint,
    address: current.get(endpoint.address) ?? endpoint.address,
  }))
  const others = known.some(({ address }) => addresses.includes(address))
    ? []
    : known.flatMap((entry) => addresses.map((address) => ({ ...entry, address })))
  return {
    ...route,
    endpoints: [...new Map([...known, ...others].map((entry) => [JSON.stringify(entry), entry])).values()],
  }
}
