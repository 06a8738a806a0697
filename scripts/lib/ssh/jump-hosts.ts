/** Resolves a ProxyJump setting to the jump hosts' endpoints and trusted host keys. */
import type { SshEndpoint } from '../bundle/ssh-route.ts'
import type { SshSettings } from './config-settings.ts'
import { parseKnownHosts, parseKnownHostsLine, type PinnedSshHostKeys } from './known-hosts.ts'
import type { SshConnectOptions } from './remote.ts'
import { readTextIfPossible, type SshDestination, type UserSshConfig } from './user-config.ts'

export interface JumpHost {
  readonly name: string
  readonly endpoint: SshEndpoint
  readonly settings: SshSettings
  readonly pinned: PinnedSshHostKeys
}

const maxJumpHosts = 8

/**
 * Returns the jump hosts in the order of connection, or the reason why they cannot be used. As in ssh, the first one may
 * have a ProxyJump of its own.
 */
export async function resolveJumpHosts(
  jumps: readonly string[],
  config: UserSshConfig,
  options: Pick<SshConnectOptions, 'routes' | 'knownHosts'>,
  later: readonly JumpHost[] = [],
): Promise<readonly JumpHost[] | string> {
  if (jumps.length + later.length > maxJumpHosts) return `the ProxyJump settings form a loop (${jumps.join(',')})`
  const hosts: JumpHost[] = []
  for (const jump of jumps) {
    const destination = parseJumpDestination(jump)
    const settings = await config.forAlias(destination)
    if (settings === null) return `"ssh -G ${destination.name}" failed`
    hosts.push(await describeJumpHost(destination, settings, options))
  }
  const earlier = hosts[0]?.settings.jumps ?? []
  // With "Host *", a jump host is its own jump host.
  if (earlier.length === 0 || earlier.some((jump) => parseJumpDestination(jump).name === hosts[0]?.name))
    return [...hosts, ...later]
  return await resolveJumpHosts(earlier, config, options, [...hosts, ...later])
}

function parseJumpDestination(text: string): SshDestination {
  const [, user, bracketed, plain, port] =
    /^(?:ssh:\/\/)?(?:(.+)@)?(?:\[(.+)\]|([^:/]+))(?::(\d+))?\/?$/.exec(text) ?? []
  return { name: bracketed ?? plain ?? text, user, port: port === undefined ? undefined : Number(port) }
}

/** The lab's pinned keys take precedence over the user's known_hosts. */
async function describeJumpHost(
  { name, user, port }: SshDestination,
  settings: SshSettings,
  { routes, knownHosts }: Pick<SshConnectOptions, 'routes' | 'knownHosts'>,
): Promise<JumpHost> {
  const route = Object.hasOwn(routes, name) ? routes[name] : undefined
  const [labAddress] = route?.addresses ?? []
  if (route !== undefined && labAddress !== undefined) {
    // With a HostName, the user reaches this node at an address that the lab may not know, such as a forwarded port.
    const inLab = { address: labAddress, port: port ?? route.port, user: user ?? route.user }
    const labEndpoint =
      settings.address === name ? inLab : { address: settings.address, port: settings.port, user: settings.user }
    const pinned = knownHosts.keysFor(labAddress, route.port)
    if (pinned.types.length > 0) return { name, endpoint: labEndpoint, settings, pinned }
  }
  const endpoint = { address: settings.address, port: settings.port, user: settings.user }
  const inLab = knownHosts.keysFor(endpoint.address, endpoint.port)
  if (inLab.types.length > 0) return { name, endpoint, settings, pinned: inLab }
  const texts = await Promise.all(settings.knownHostsFiles.map(readTextIfPossible))
  const known = parseKnownHosts(texts.join('\n').split('\n').filter(isWellFormed).join('\n'))
  const { hostKeyAlias } = settings
  const pinnedKeys =
    hostKeyAlias === null ? known.keysFor(endpoint.address, endpoint.port) : known.keysFor(hostKeyAlias, 22)
  const checkKey = (key: Buffer) => (inLab.checkKey(key) === 'revoked' ? 'revoked' : pinnedKeys.checkKey(key))
  // The SSH library rejects a list that contains an algorithm it does not know.
  const types = pinnedKeys.types.filter((type) => /^(?:ssh-ed25519|ssh-rsa|ecdsa-sha2-nistp\d+)$/.test(type))
  return { name, endpoint, settings, pinned: { ...pinnedKeys, types, checkKey } }
}

/** ssh skips malformed lines in the user's files. */
function isWellFormed(line: string): boolean {
  try {
    return parseKnownHostsLine(line, 0).length > 0
  } catch {
    return false
  }
}
