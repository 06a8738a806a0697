/** Parses a server given as "[USER@]ADDRESS[:PORT][=FINGERPRINT]". */
import { existsSync } from 'node:fs'
import { userInfo } from 'node:os'
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import { formatUntrustedValueForMessage } from '../../definition/display-value.ts'
import { parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import { parseSshKeyFingerprint } from '../../ssh/trust/fingerprints.ts'
import type { UserSshConfig } from '../../ssh/user-config.ts'
import { usageError } from '../../failure.ts'

export interface ServerArgument {
  /** The argument without the fingerprint, for messages. */
  readonly label: string
  /** The address or name as it was written, which selects the blocks of the user's SSH configuration. */
  readonly host: string
  readonly login: SshEndpoint
  readonly fingerprint: string | null
}

/** Throws a FailureError (exit 2) for a malformed argument. */
export function parseServerArgument(text: string): ServerArgument {
  const [, label = '', fingerprint] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? []
  const { user = 'root', host, port = 22 } = splitLabel(label)
  const ip = parseIpAddress(host)
  const isAddress = ip?.prefix === null || /^(?![\d.]*$)[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?$/.test(host)
  if (!isAddress || !/^[a-z_][a-z0-9._-]{0,31}$/.test(user) || port < 1 || port > 65_535)
    throw usageError('usage', '--server', {
      what: `${formatUntrustedValueForMessage(label)} is not a valid server`,
      next: 'write [USER@]ADDRESS[:PORT], for example 198.51.100.11 or admin@[2001:db8::11]:2222',
    })
  return {
    label,
    host: ip?.ip ?? host,
    login: { address: ip?.ip ?? host.toLowerCase(), port, user },
    fingerprint: fingerprint === undefined ? null : parseSshKeyFingerprint(fingerprint, `--server ${label}`),
  }
}

/**
 * Replaces a name that has a HostName in the user's SSH configuration with the address, port and user that ssh would
 * use. A port or user in the argument takes precedence.
 */
export async function resolveServerAlias(
  server: ServerArgument,
  config: UserSshConfig | null,
): Promise<ServerArgument> {
  if (config === null || parseIpAddress(server.host) !== null || !existsSync(config.file)) return server
  const { user, port } = splitLabel(server.label)
  const settings = await config.forAlias({ name: server.host, user, port })
  if (settings === null || settings.address.toLowerCase() === server.login.address) return server
  // Without a User setting, ssh reports the local user, whereas the default here is root.
  const name = user ?? (settings.user === userInfo().username ? 'root' : settings.user)
  const { login } = parseServerArgument(`${name}@[${settings.address}]:${settings.port}`)
  return { ...server, login }
}

function splitLabel(label: string) {
  const [, user, target = ''] = /^(?:([^@]*)@)?(.*)$/s.exec(label) ?? []
  const [, host = target, port] = /^\[(.*)\](?::(\d+))?$/.exec(target) ?? /^([^:]*):(\d+)$/.exec(target) ?? []
  return { user, host, port: port === undefined ? undefined : Number(port) }
}
