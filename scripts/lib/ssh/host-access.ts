/** Looks up each host's settings and login keys, when the host is first contacted. */
import type { SshSettings } from './config-settings.ts'
import { missingLoginKeyError } from './login-key-errors.ts'
import { createLoginKeySelector, keyFromText, memoize, type SshLoginKeys } from './login-keys.ts'
import type { SshConnectOptions } from './remote.ts'

export interface SshHostAccess {
  /**
   * Null without a user configuration. The settings hold for all the host's old and new addresses, so that the test
   * login after an address change takes the same path as the deployment.
   */
  hostSettings(host: string): Promise<SshSettings | null>
  loginKeys(host: string): Promise<SshLoginKeys>
  jumpHostKeys(settings: SshSettings): Promise<SshLoginKeys>
}

export function createHostAccess({ routes, identity, userConfig, jumpAgent }: SshConnectOptions): SshHostAccess {
  const selectKeys = createLoginKeySelector()
  const agent = 'agent' in identity ? identity.agent : (jumpAgent ?? '')
  const explicit = 'privateKey' in identity ? [[keyFromText(identity.privateKey)]] : []
  const hostSettings = memoize(async (host) => {
    const route = routes[host]
    if (userConfig == null || route === undefined) return null
    const addresses = new Set([...route.addresses, ...(route.endpoints ?? []).map(({ address }) => address)])
    const names = [host, ...addresses].map((name) => ({ name, user: route.user, port: route.port }))
    return await userConfig.forHost(names, route.via.length === 0)
  })
  return {
    hostSettings,
    loginKeys: memoize(async (host) => {
      if ('privateKey' in identity)
        return {
          attempts: explicit,
          files: identity.file === undefined ? [] : [`${identity.file}-cert.pub`],
          agents: [],
        }
      // A guest usually accepts the key that is configured for its nodes.
      const settings = await Promise.all([host, ...(routes[host]?.via ?? [])].map(hostSettings))
      return await selectKeys(
        settings.flatMap((each) => each ?? []),
        agent,
      )
    }),
    async jumpHostKeys(settings) {
      const keys = await selectKeys([settings], agent)
      return { ...keys, attempts: [...keys.attempts, ...explicit] }
    },
  }
}

/** Throws a FailureError (exit 2) if the user has no key for any host. */
export async function refuseRunWithoutLoginKey(options: SshConnectOptions): Promise<void> {
  const { identity, routes } = options
  if ('privateKey' in identity || identity.agent !== '') return
  const { loginKeys } = createHostAccess(options)
  let first: SshLoginKeys | undefined
  for (const host of Object.keys(routes)) {
    const keys = await loginKeys(host)
    if (keys.attempts.length > 0) return
    if (routes[host]?.via.length === 0) first ??= keys
  }
  throw await missingLoginKeyError(first ?? { attempts: [], files: [], agents: [] })
}
