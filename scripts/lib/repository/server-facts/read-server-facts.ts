/**
 * Reads the facts for a new lab from running servers, so that `quorate init` does not have to guess them. It verifies
 * every host key before the first login, and changes nothing on the servers.
 */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import type { SshRoute } from '../../bundle/rendering.ts'
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import {
  formatKnownHostsEndpoint,
  parseKnownHosts,
  sshKeyFingerprint,
  sshKeyType,
  type KnownHosts,
} from '../../ssh/known-hosts.ts'
import type { SshHostConnector } from '../../ssh/remote.ts'
import { rootShellCommand } from '../../ssh/root-shell.ts'
import { openUserSshConfig } from '../../ssh/user-config.ts'
import {
  createKeyScannerFromCliOptions,
  createSshConnectorFromCliOptions,
  parseKnownHostsFile,
} from '../../ssh/trust/access.ts'
import { usageError } from '../../failure.ts'
import { queryWithoutLab } from '../../ssh/too-slow.ts'
import type { ServerFacts } from './facts.ts'
import { parseServerReport } from './parse-report.ts'
import script from './report-facts.sh'
import { parseServerArgument, resolveServerAlias, type ServerArgument } from './server-argument.ts'
import { serverError } from './server-failures.ts'
import { verifyServerHostKey, type HostKeyVerifiers } from './verify-host-key.ts'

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
    const connect = await createSshConnectorFromCliOptions(routes, access, request.agent)
    const results: VerifiedServer[] = []
    for (const server of verified) results.push(await queryWithoutLab(() => readServer(server, connect)))
    refuseDuplicates(results)
    return results
  } finally {
    await rm(access.lab, { recursive: true, force: true })
  }
}

function directRoute({ address, port, user }: SshEndpoint): SshRoute {
  return { addresses: [address], port, user, via: [] }
}

async function readUserKnownHosts(given: string | undefined): Promise<Omit<HostKeyVerifiers, 'ask'>> {
  const file = given ?? join(homedir(), '.ssh', 'known_hosts')
  const text = await readFile(file, 'latin1').catch((error: NodeJS.ErrnoException) => {
    if (given === undefined && error.code === 'ENOENT') return ''
    const next = 'specify a readable file with --known-hosts'
    throw usageError('known-hosts-unreadable', file, {
      what: `the file cannot be read: ${error.message}`,
      next,
      cause: error,
    })
  })
  return { knownHosts: parseKnownHostsFile(text, file), file }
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
