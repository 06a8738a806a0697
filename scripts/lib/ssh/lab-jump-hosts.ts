/** Finds the lab's hosts that are a ProxyJump for its other hosts. A run loses those others while such a host is down. */
import { unique } from '../../../renderers/shared/collections.ts'
import { createHostAccess } from './host-access.ts'
import { resolveJumpHosts } from './jump-hosts.ts'
import { parseKnownHosts } from './known-hosts.ts'
import type { SshConnectOptions } from './remote.ts'
import type { UserSshConfig } from './user-config.ts'

/** Contacts no host. A jump host is recognized by its name in the lab, or by its address and port. */
export async function findLabJumpHosts(
  routes: SshConnectOptions['routes'],
  userConfig: UserSshConfig | null,
): Promise<readonly string[]> {
  if (userConfig === null) return []
  const options = { routes, userConfig, knownHosts: parseKnownHosts(''), identity: { agent: '' } }
  const { hostSettings } = createHostAccess(options)
  const direct = Object.entries(routes).filter(([, { via }]) => via.length === 0)
  const found = await Promise.all(
    direct.map(async ([host]) => {
      const hops = await resolveJumpHosts((await hostSettings(host))?.jumps ?? [], userConfig, options)
      return (typeof hops === 'string' ? [] : hops).flatMap(({ name, endpoint }) =>
        direct
          .filter(
            ([other, { addresses, port }]) =>
              other === name || (addresses.includes(endpoint.address) && port === endpoint.port),
          )
          .flatMap(([other]) => (other === host ? [] : [other])),
      )
    }),
  )
  return unique(found.flat()).toSorted()
}
