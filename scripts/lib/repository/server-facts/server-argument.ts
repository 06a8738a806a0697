/** Parses a server given as "[USER@]ADDRESS[:PORT][=FINGERPRINT]". */
import type { SshEndpoint } from '../../bundle/ssh-endpoint.ts'
import { formatUntrustedValueForMessage } from '../../definition/display-value.ts'
import { parseIpAddress } from '../../definition/ip-address.ts'
import { parseSshKeyFingerprint } from '../../deployment/trust/fingerprints.ts'
import { createCliUsageError } from '../../failure.ts'

export interface ServerArgument {
  /** The argument without the fingerprint, for messages. */
  readonly label: string
  readonly login: SshEndpoint
  readonly fingerprint: string | null
}

/** Throws a FailureError (exit 2) for a malformed argument. */
export function parseServerArgument(text: string): ServerArgument {
  const [, label = '', fingerprint] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? []
  const [, user = 'root', target = ''] = /^(?:([^@]*)@)?(.*)$/s.exec(label) ?? []
  const [, host = target, port = '22'] = /^\[(.*)\](?::(\d+))?$/.exec(target) ?? /^([^:]*):(\d+)$/.exec(target) ?? []
  const ip = parseIpAddress(host)
  const isAddress = ip?.prefix === null || /^(?![\d.]*$)[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?$/.test(host)
  if (!isAddress || !/^[a-z_][a-z0-9_-]{0,31}$/.test(user) || Number(port) < 1 || Number(port) > 65_535)
    throw createCliUsageError(
      'usage',
      `${formatUntrustedValueForMessage(label)} is not a valid server`,
      '--server',
      'write [USER@]ADDRESS[:PORT], for example 198.51.100.11 or admin@[2001:db8::11]:2222',
    )
  return {
    label,
    login: { address: ip?.ip ?? host.toLowerCase(), port: Number(port), user },
    fingerprint: fingerprint === undefined ? null : parseSshKeyFingerprint(fingerprint, `--server ${label}`),
  }
}
