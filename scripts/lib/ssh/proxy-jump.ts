/** Reaches a host through the jump hosts that the user's SSH configuration names for it. */
import { failed, FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import type { SshEndpoint } from '../bundle/ssh-route.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import {
  formatKnownHostsEndpoint,
  parseKnownHosts,
  parseKnownHostsLine,
  type PinnedSshHostKeys,
} from './known-hosts.ts'
import {
  withHostTimeoutFactor,
  loginTimeoutMs,
  dialTcp,
  openConnection,
  type SocketDialer,
  type SshRunOptions,
  type SshTarget,
} from './login.ts'
import { UnusableHostError, type SshConnectOptions } from './remote.ts'
import { readTextIfPossible, type UserSshConfig, type SshDestination, type SshSettings } from './user-config.ts'
import type { SshConnection } from './connection.ts'
import { createHostAccess } from './login-keys.ts'

/** Says nothing about the host behind the jump host, so that host must not be treated as down. */
class JumpHostError extends UnusableHostError {}

type LabHosts = Pick<SshConnectOptions, 'routes' | 'knownHosts'>

interface JumpHost {
  readonly name: string
  readonly endpoint: SshEndpoint
  readonly settings: SshSettings
  readonly pinned: PinnedSshHostKeys
}

/** If it succeeds, it calls `disconnect` when it no longer needs the jump hosts. */
type DialerUser<T> = (dial: SocketDialer, disconnect: () => void) => Promise<T>

/**
 * If the jump hosts do not lead to a host that responds directly, the host is reached directly, with a warning. The
 * first path that works is kept for the whole run, so that a step that blocks it fails its test login.
 */
export async function withProxyJump<T>(target: SshTarget, use: DialerUser<T>): Promise<T> {
  const { host, route, options } = target
  const { userConfig: config, connectionModes } = options
  const hostOptions = withHostTimeoutFactor(target)
  const direct = () => use(directDialer(hostOptions), () => {})
  const settings = route.addresses.length === 0 ? null : await options.hostSettings(host)
  if (config == null || settings === null || connectionModes.get(host) === 'direct') return await direct()
  if (settings.hasProxyCommand) config.warn(proxyCommandWarning(config))
  if (settings.jumps.length === 0) return await direct()
  try {
    const result = await useJumpHosts(host, settings.jumps, config, hostOptions, use)
    connectionModes.set(host, 'jump')
    return result
  } catch (error) {
    if (connectionModes.get(host) === 'jump' || !allowsDirectConnection(error)) throw error
    const result = await direct().catch(() => Promise.reject(error))
    connectionModes.set(host, 'direct')
    const reason = error instanceof JumpHostError ? error.failure.what : `it does not lead to ${host}`
    config.warn(`quorate connects directly instead of through ${settings.jumps.join(',')}: ${reason}`)
    return result
  }
}

function directDialer(options: SshRunOptions): SocketDialer {
  return options.dial ?? ((address, port) => dialTcp(address, port, loginTimeoutMs(options)))
}

/** A jump host with a wrong key always stops the run. */
function allowsDirectConnection(error: unknown): error is FailureError {
  if (error instanceof JumpHostError) return !['host-key-changed', 'host-key-revoked'].includes(error.failure.code)
  return error instanceof FailureError && error.failure.code === 'host-unreachable'
}

function proxyCommandWarning({ file }: UserSshConfig): string {
  return `ProxyCommand in ${file} is not supported, so quorate connects directly; for a jump host, use ProxyJump`
}

async function useJumpHosts<T>(
  host: string,
  jumps: readonly string[],
  config: UserSshConfig,
  options: SshRunOptions,
  use: DialerUser<T>,
): Promise<T> {
  const hops = await resolveJumpHosts(jumps, config, options)
  if (typeof hops === 'string') throw jumpHostError('ssh-jump-failed', host, hops, 'fix the ProxyJump setting', config)
  if (hops[0]?.settings.hasProxyCommand === true) config.warn(proxyCommandWarning(config))
  const connections: SshConnection[] = []
  const disconnect = () => {
    for (const connection of connections.toReversed()) connection.close()
  }
  try {
    let dial = directDialer(options)
    for (const hop of hops) {
      const knownHosts = { keysFor: () => hop.pinned }
      const hopOptions = { ...options, knownHosts, loginKeys: () => options.jumpHostKeys(hop.settings) }
      const login = openConnection({ host: hop.name, endpoint: hop.endpoint, dial, options: hopOptions })
      const connection = await login.catch((error: unknown) => Promise.reject(explainFailure(error, host, hop, config)))
      connections.push(connection)
      dial = (address, port) => connection.forward(address, port)
    }
    return await use(dial, disconnect)
  } catch (error) {
    disconnect()
    throw error
  }
}

function explainFailure(error: unknown, host: string, { name, endpoint }: JumpHost, config: UserSshConfig): unknown {
  if (!(error instanceof FailureError)) return error
  const { code, what, next } = error.failure
  const isHostKey = code.startsWith('host-key-')
  const endpointName = formatKnownHostsEndpoint(endpoint.address, endpoint.port)
  const pin = `verify the host key of ${name}, and add it for ${endpointName} to ~/.ssh/known_hosts ("ssh ${name}" does that) or to the lab's known_hosts`
  const unknown = `the host key of the jump host ${name} (${endpointName}) is in neither ~/.ssh/known_hosts nor the lab's known_hosts`
  const reason = code === 'host-key-unpinned' ? unknown : `the jump host failed: ${what}`
  return jumpHostError(isHostKey ? code : 'ssh-jump-failed', host, reason, isHostKey ? pin : next, config, error)
}

function jumpHostError(
  code: FailureCode,
  host: string,
  what: string,
  next: string,
  { file }: UserSshConfig,
  cause?: FailureError,
) {
  return failed(code, host, {
    suggests: cause?.failure.suggests ?? {},
    traits: cause?.traits ?? {},
    what: `${what} (ProxyJump in ${file})`,
    now: `${host} was not contacted`,
    next: `${next}; QUORATE_SSH_CONFIG=none makes quorate ignore ${file}`,
    errorClass: JumpHostError,
  })
}

const maxJumpHosts = 8

/**
 * Returns the jump hosts in the order of connection, or the reason why they cannot be used. As in ssh, the first one may
 * have a ProxyJump of its own.
 */
async function resolveJumpHosts(
  jumps: readonly string[],
  config: UserSshConfig,
  options: LabHosts,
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
async function describeJumpHost(destination: SshDestination, settings: SshSettings, lab: LabHosts): Promise<JumpHost> {
  const { name, user, port } = destination
  const { routes, knownHosts } = lab
  const endpoint = { address: settings.address, port: settings.port, user: settings.user }
  const route = Object.hasOwn(routes, name) ? routes[name] : undefined
  const [labAddress] = route?.addresses ?? []
  if (route !== undefined && labAddress !== undefined) {
    // With a HostName, the user reaches this node at an address that the lab may not know, such as a forwarded port.
    const labEndpoint = { address: labAddress, port: port ?? route.port, user: user ?? route.user }
    const used = settings.address === name ? labEndpoint : endpoint
    const pinned = knownHosts.keysFor(labAddress, route.port)
    if (pinned.types.length > 0) return { name, endpoint: used, settings, pinned }
  }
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

/**
 * Finds the lab's hosts that are a ProxyJump for its other hosts. A run loses those others while such a host is down.
 * Contacts no host. A jump host is recognized by its name in the lab, or by its address and port.
 */
export async function findLabJumpHosts(
  routes: SshConnectOptions['routes'],
  userConfig: UserSshConfig | null,
): Promise<readonly string[]> {
  if (userConfig === null) return []
  const options = { routes, userConfig, knownHosts: parseKnownHosts(''), identity: { agent: '' } }
  const { hostSettings } = createHostAccess(options)
  const direct = Object.entries(routes).filter(([, { via }]) => via.length === 0)
  const lookups = direct.map(async ([host]) => {
    const hops = await resolveJumpHosts((await hostSettings(host))?.jumps ?? [], userConfig, options)
    if (typeof hops === 'string' || hops.length === 0) return []
    const isHop = (other: string, { addresses, port }: SshRoute) =>
      hops.some(({ name, endpoint: at }) => other === name || (addresses.includes(at.address) && port === at.port))
    return direct.filter(([other, route]) => other !== host && isHop(other, route)).map(([other]) => other)
  })
  return unique((await Promise.all(lookups)).flat()).toSorted()
}
