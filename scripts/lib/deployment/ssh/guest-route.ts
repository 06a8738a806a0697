/** A guest with `create` may run with another address than the lab names. Any node can tell which that is. */
import { entriesOf } from '../../bundle/entry.ts'
import type { Route } from './addresses.ts'
import type { Remote } from './remote.ts'
import { rootShell } from './root-shell.ts'
import script from './guest-host-keys.sh'

const askMs = 30_000

/**
 * The route to the guest as it runs. A VM's new address that waits for a restart is replaced by its old one. If the guest has none of the route's addresses,
 * for example after a run that stopped halfway, its own are tried last.
 */
export async function guestRoute(way: Route, node: Remote): Promise<Route> {
  if (way.guest === undefined) return way
  const { stdout } = await node.exec(
    rootShell(node.entry),
    `${script.text}\nprint_addresses ${way.guest.vmid}\n`,
    askMs,
  )
  const told = [...stdout.matchAll(/^address (\S+) (\S+)$/gm)]
  const current = new Map(told.map(([, configured = '', now = '']) => [configured, now]))
  const addresses = [...current.values()].toSorted()
  const known = (way.entries ?? entriesOf(way)).map((entry) => ({
    ...entry,
    address: current.get(entry.address) ?? entry.address,
  }))
  const others = known.some(({ address }) => addresses.includes(address))
    ? []
    : known.flatMap((entry) => addresses.map((address) => ({ ...entry, address })))
  return {
    ...way,
    entries: [...new Map([...known, ...others].map((entry) => [JSON.stringify(entry), entry])).values()],
  }
}
