/**
 * Reads the facts for a new lab from running servers, so that `quorate init` does not have to guess them. It verifies
 * every host key before the first login, and changes nothing on the servers.
 */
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
import { rootShellCommand, type SshHostConnector } from '../../ssh/remote.ts'
import { openUserSshConfig, type UserSshConfig } from '../../ssh/user-config.ts'
import {
  createKeyScannerFromCliOptions,
  createConnectorFromOptions,
  parseKnownHostsFile,
} from '../../ssh/trust/access.ts'
import { usageError } from '../../failure.ts'
import { queryWithoutLab } from '../../ssh/too-slow.ts'
import { showValue } from '../../definition/display-value.ts'
import { parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import { parseServerReport, type ServerFacts } from './parse-report.ts'
import script from './report-facts.sh'
import { serverError } from './server-failures.ts'

export interface ServerFactsRequest {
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

export interface VerifiedServer extends ServerFacts {
  readonly login: SshEndpoint
  /** Of the verified host key, as "SHA256:…". */
  readonly fingerprint: string
  /** Complete lines for known_hosts, which pin that key for the login address and for each of `addresses`. */
  readonly pins: string
}

export interface ServerArgument {
  /** The argument without the fingerprint, for messages. */
  readonly label: string
  /** The address or name as it was written, which selects the blocks of the user's SSH configuration. */
  readonly host: string
  readonly login: SshEndpoint
  readonly fingerprint: string | null
}

interface ServerWithHostKey extends ServerArgument {
  readonly key: Buffer
}

/**
 * Returns the servers in the order given. Throws a FailureError for the first server that cannot be verified, read or
 * described. Its code is "server-needs-import" for a bond, a VLAN, a DHCP address or a member of a cluster.
 */
export async function readServerFacts(request: ServerFactsRequest): Promise<readonly VerifiedServer[]> {
  // The connector prints the warnings about the file.
  const config = openUserSshConfig(process.env, () => {})
  const servers = await Promise.all(
    request.servers.map((text) => resolveServerAlias(parseServerArgument(text), config)),
  )
  const routes = Object.fromEntries(servers.map(({ host, login }) => [host, directRoute(login)]))
  const verifiers = { ...(await readUserKnownHosts(request.knownHosts)), ask: request.ask }
  // There is no lab yet, so a temporary folder holds the known_hosts that the connector reads.
  const access = { lab: await mkdtemp(join(tmpdir(), 'quorate-init-')), identity: request.identity }
  try {
    const verified: ServerWithHostKey[] = []
    const pins = () => verified.map((server) => formatPins(server, [])).join('')
    // A server that is already verified can be the jump host of the next one.
    const known: KnownHosts = { keysFor: (address, port) => parseKnownHosts(pins()).keysFor(address, port) }
    const scan = await createKeyScannerFromCliOptions(routes, known, access, request.agent)
    for (const server of servers) {
      const presented = (await scan(server.host, directRoute(server.login))).flatMap(({ keys }) => keys)
      verified.push({ ...server, key: await verifyServerHostKey(server, presented, verifiers) })
    }
    await writeFile(join(access.lab, 'known_hosts'), pins())
    const connect = await createConnectorFromOptions(routes, access, request.agent)
    const results: VerifiedServer[] = []
    for (const server of verified) results.push(await queryWithoutLab(() => readServer(server, connect)))
    refuseDuplicates(results)
    return results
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

function directRoute({ address, port, user }: SshEndpoint): SshRoute {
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

async function readServer(server: ServerWithHostKey, connect: SshHostConnector): Promise<VerifiedServer> {
  const { host, login, key } = server
  const remote = await connect(host, directRoute(login))
  try {
    const { stdout } = await remote.exec(rootShellCommand(login), script.text, 60_000)
    const facts = parseServerReport(stdout, login)
    return { ...facts, login, fingerprint: sshKeyFingerprint(key), pins: formatPins(server, facts.addresses) }
  } finally {
    remote.close()
  }
}

function formatPins({ login, key }: ServerWithHostKey, addresses: readonly string[]): string {
  const ips = new Set([login.address, ...addresses.map((cidr) => cidr.replace(/\/.*/, ''))])
  return [...ips]
    .map((ip) => `${formatKnownHostsEndpoint(ip, login.port)} ${sshKeyType(key)} ${key.toString('base64')}\n`)
    .join('')
}

function refuseDuplicates(servers: readonly VerifiedServer[]): void {
  for (const server of servers) {
    const first = servers.find(({ name }) => name === server.name) ?? server
    if (first === server) continue
    const what = `${first.login.address} and ${server.login.address} both have the host name "${server.name}"`
    const next =
      first.addresses.join() === server.addresses.join()
        ? 'list each server once'
        : 'give each server its own name in /etc/hostname and /etc/hosts, and reboot it'
    throw serverError('node-identity-mismatch', server.login, what, next)
  }
}
