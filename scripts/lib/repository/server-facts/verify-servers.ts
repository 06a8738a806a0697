/** Verifies the host keys of the servers that `quorate init` is given, before the first login. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { homedir, tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { existsSync } from 'node:fs'
import type { SshRoute } from '../../bundle/rendering.ts'
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import {
  formatKnownHostsEndpoint,
  parseKnownHosts,
  sshKeyFingerprint,
  sshKeyType,
  parseSshKeyFingerprint,
  type KnownHosts,
} from '../../ssh/known-hosts.ts'
import type { SshHostConnector } from '../../ssh/remote.ts'
import { openUserSshConfig, type UserSshConfig } from '../../ssh/user-config.ts'
import {
  createKeyScannerFromCliOptions,
  createConnectorFromOptions,
  type SshAccessOptions,
  parseKnownHostsFile,
} from '../../ssh/trust/access.ts'
import { asFailure, usageError } from '../../failure.ts'
import { showValue } from '../../../../renderers/shared/display-value.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import { adviseOnUnreachableServer, serverError } from './server-failures.ts'

export interface ServerLoginRequest extends Pick<SshAccessOptions, 'onWarning'> {
  /** Each is "[USER@]ADDRESS[:PORT][=FINGERPRINT]". The defaults are root and 22. */
  readonly servers: readonly string[]
  /** The path of a private key. Defaults to using the ssh-agent. */
  readonly identity?: string | undefined
  /** The value of SSH_AUTH_SOCK. */
  readonly agent: string | undefined
  /** The path of a file with verified host keys. Defaults to ~/.ssh/known_hosts, which may be missing. */
  readonly knownHosts?: string | undefined
  /** Asks the user to confirm an unknown host key. Null if there is no terminal. */
  readonly ask: HostKeyVerifiers['ask']
}

export interface ServerArgument {
  /** The argument without the fingerprint, for messages. */
  readonly label: string
  /** The address or name as it was written, which selects the blocks of the user's SSH configuration. */
  readonly host: string
  readonly login: SshEndpoint
  readonly fingerprint: string | null
}

export interface ServerWithHostKey extends ServerArgument {
  readonly key: Buffer
}

export interface VerifiedLogins {
  /** In the order given. */
  readonly servers: readonly ServerWithHostKey[]
  /** Accepts only the verified keys. Takes a server's `host`, and the `directRoute` of its login. */
  readonly connect: SshHostConnector
}

/** Logs in only to jump hosts. Throws a FailureError for the first server that cannot be verified. */
export async function verifyServers(request: ServerLoginRequest): Promise<VerifiedLogins> {
  // The connector prints the warnings about the file.
  const config = openUserSshConfig()
  const servers = await Promise.all(
    request.servers.map((text) => resolveServerAlias(parseServerArgument(text), config)),
  )
  const routes = Object.fromEntries(servers.map(({ host, login }) => [host, directRoute(login)]))
  const verifiers = { ...(await readUserKnownHosts(request.knownHosts)), ask: request.ask }
  // There is no lab yet, so a temporary folder holds the known_hosts that the connector reads.
  const { identity, onWarning } = request
  const access = { lab: await mkdtemp(join(tmpdir(), 'quorate-init-')), identity, onWarning }
  try {
    const verified: ServerWithHostKey[] = []
    const pins = () => verified.map((server) => formatPins(server, [])).join('')
    // A server that is already verified can be the jump host of the next one.
    const known: KnownHosts = { keysFor: (address, port) => parseKnownHosts(pins()).keysFor(address, port) }
    const scan = await createKeyScannerFromCliOptions(routes, known, access, request.agent)
    for (const server of servers) {
      const scanned = await scan(server.host, directRoute(server.login)).catch((error: unknown) => {
        throw adviseOnUnreachableServer(asFailure(error), server.login)
      })
      const presented = scanned.flatMap(({ keys }) => keys)
      verified.push({ ...server, key: await verifyServerHostKey(server, presented, verifiers) })
    }
    await writeFile(join(access.lab, 'known_hosts'), pins())
    return { servers: verified, connect: await createConnectorFromOptions(routes, access, request.agent) }
  } finally {
    await rm(access.lab, { recursive: true, force: true })
  }
}

/** Throws a FailureError (exit 2) for a malformed argument. */
export function parseServerArgument(text: string): ServerArgument {
  const [, label = '', fingerprint] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? []
  const { user = 'root', host, port = 22 } = splitLabel(label)
  const ip = parseIpAddress(host)
  const isAddress = ip?.prefix === null || /^(?![\d.]*$)[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?$/.test(host)
  if (!isAddress || !/^[a-z_][a-z0-9._-]{0,31}$/.test(user) || port < 1 || port > 65_535)
    throw usageError('usage', '--server', {
      what: `${showValue(label)} is not a valid server`,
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
async function resolveServerAlias(server: ServerArgument, config: UserSshConfig | null): Promise<ServerArgument> {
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

export function directRoute({ address, port, user }: SshEndpoint): SshRoute {
  return { addresses: [address], port, user, via: [] }
}

export interface HostKeyVerifiers {
  /** The user's own known_hosts, and its path. */
  readonly knownHosts: KnownHosts
  readonly file: string
  /** Null if there is no terminal. */
  readonly ask: ((question: string) => Promise<string | null>) | null
}

async function readUserKnownHosts(given: string | undefined): Promise<Omit<HostKeyVerifiers, 'ask'>> {
  const file = given ?? join(homedir(), '.ssh', 'known_hosts')
  const text = await readFile(file, 'latin1').catch((error: NodeJS.ErrnoException) => {
    if (given === undefined && error.code === 'ENOENT') return ''
    const what = `the file cannot be read: ${error.message}`
    const next = 'specify a readable file with --known-hosts'
    throw usageError('known-hosts-unreadable', file, { what, next, cause: error })
  })
  return { knownHosts: parseKnownHostsFile(text, file), file }
}

/**
 * A fingerprint argument decides first, then known_hosts, then the user. A key that contradicts known_hosts is never
 * offered for confirmation. Throws a FailureError (exit 4) if no key is verified.
 */
async function verifyServerHostKey(
  { label, login, fingerprint }: ServerArgument,
  presented: readonly Buffer[],
  { knownHosts, file, ask }: HostKeyVerifiers,
): Promise<Buffer> {
  const pinned = knownHosts.keysFor(login.address, login.port)
  const [first] = presented
  if (first === undefined)
    throw serverError('host-key-unpinned', login, `${label} has no usable host key`, 'run "ssh-keygen -A" on it')
  const revoked = presented.find((key) => pinned.checkKey(key) === 'revoked')
  if (revoked !== undefined) {
    const what = `the host key ${sshKeyFingerprint(revoked)} of ${label} is revoked in ${file}`
    const next = 'generate new keys as root on the server: rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh'
    throw serverError('host-key-revoked', login, what, next)
  }
  const shown = sshKeyFingerprint(first)
  const keygen = `ssh-keygen -lf /etc/ssh/ssh_host_${/ed25519|ecdsa|rsa/.exec(sshKeyType(first))?.[0] ?? '*'}_key.pub`
  const next = `run "${keygen}" on the server's console, and append the fingerprint that it prints: --server ${label}=SHA256:…`
  if (fingerprint !== null) {
    const key = presented.find((candidate) => sshKeyFingerprint(candidate) === fingerprint)
    if (key !== undefined) return key
    throw serverError('fingerprint-mismatch', login, `${label} presents ${shown}, not ${fingerprint}`, next)
  }
  const trusted = presented.find((key) => pinned.checkKey(key) === 'known')
  if (trusted !== undefined) return trusted
  if (pinned.keys.length > 0) {
    const what = `${label} presents ${shown}, but ${file} has a different key for it; either the server was reinstalled, or this is a man-in-the-middle attack`
    throw serverError('host-key-changed', login, what, next)
  }
  const answer = await ask?.(
    `${formatKnownHostsEndpoint(login.address, login.port)} presents the host key ${shown}.\nRun "${keygen}" on the server's console. Does it print the same? Type yes, or paste its output: `,
  )
  if (answer?.trim().toLowerCase() === 'yes' || answer?.split(/\s+/).includes(shown) === true) return first
  throw serverError('host-key-unpinned', login, `the host key of ${label} is not verified`, next)
}

/** Complete lines for known_hosts, which pin the key for the login address and for each of `addresses`. */
export function formatPins({ login, key }: ServerWithHostKey, addresses: readonly string[]): string {
  return unique([login.address, ...addresses.map((cidr) => cidr.replace(/\/.*/, ''))])
    .map((ip) => `${formatKnownHostsEndpoint(ip, login.port)} ${sshKeyType(key)} ${key.toString('base64')}\n`)
    .join('')
}
