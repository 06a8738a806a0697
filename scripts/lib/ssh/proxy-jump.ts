/** Reaches a host through the jump hosts that the user's SSH configuration names for it. */
import { failed, FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { resolveJumpHosts, type JumpHost } from './jump-hosts.ts'
import { formatKnownHostsEndpoint } from './known-hosts.ts'
import {
  withHostTimeoutFactor,
  loginTimeoutMs,
  dialTcp,
  openConnection,
  type SocketDialer,
  type SshRunOptions,
} from './login.ts'
import { HostRespondedButUnusableError } from './reachable-host-error.ts'
import type { OrderedSshRoute } from './routes.ts'
import type { UserSshConfig } from './user-config.ts'
import type { SshConnection } from './connection.ts'

/** Says nothing about the host behind the jump host, so that host must not be treated as down. */
class JumpHostError extends HostRespondedButUnusableError {}

/** If it succeeds, it calls `disconnect` when it no longer needs the jump hosts. */
type DialerUser<T> = (dial: SocketDialer, disconnect: () => void) => Promise<T>

/**
 * If the jump hosts do not lead to a host that responds directly, the host is reached directly, with a warning. The
 * first path that works is kept for the whole run, so that a step that blocks it fails its test login.
 */
export async function withProxyJump<T>(
  host: string,
  route: OrderedSshRoute,
  options: SshRunOptions,
  use: DialerUser<T>,
): Promise<T> {
  const { userConfig: config, connectionModes } = options
  const hostOptions = withHostTimeoutFactor(options, host, route)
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
      const connection = await openConnection(hop.name, hop.endpoint, dial, {
        ...options,
        knownHosts: { keysFor: () => hop.pinned },
        loginKeys: () => options.jumpHostKeys(hop.settings),
      }).catch((error: unknown) => Promise.reject(explainJumpFailure(error, host, hop, config)))
      connections.push(connection)
      dial = (address, port) => connection.forward(address, port)
    }
    return await use(dial, disconnect)
  } catch (error) {
    disconnect()
    throw error
  }
}

function explainJumpFailure(
  error: unknown,
  host: string,
  { name, endpoint }: JumpHost,
  config: UserSshConfig,
): unknown {
  if (!(error instanceof FailureError)) return error
  const { code, what, next } = error.failure
  const isHostKey = code.startsWith('host-key-')
  const endpointName = formatKnownHostsEndpoint(endpoint.address, endpoint.port)
  const pin = `verify the host key of ${name}, and add it for ${endpointName} to ~/.ssh/known_hosts ("ssh ${name}" does that) or to the lab's known_hosts`
  const unknown = `the host key of the jump host ${name} (${endpointName}) is in neither ~/.ssh/known_hosts nor the lab's known_hosts`
  const reason = code === 'host-key-unpinned' ? unknown : `the jump host failed: ${what}`
  return jumpHostError(isHostKey ? code : 'ssh-jump-failed', host, reason, isHostKey ? pin : next, config)
}

function jumpHostError(code: FailureCode, host: string, what: string, next: string, { file }: UserSshConfig) {
  return failed(code, host, {
    what: `${what} (ProxyJump in ${file})`,
    now: `${host} was not contacted`,
    next: `${next}; QUORATE_SSH_CONFIG=none makes quorate ignore ${file}`,
    errorClass: JumpHostError,
  })
}
