/**
 * Reads the facts for a new lab from running servers, so that `quorate init` does not have to guess them. It changes
 * nothing on the servers.
 */
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import type { FailureError } from '../../failure.ts'
import { sshKeyFingerprint } from '../../ssh/known-hosts.ts'
import { rootShellCommand, type SshHostConnector } from '../../ssh/remote.ts'
import { queryWithoutLab } from '../../ssh/too-slow.ts'
import { parseServerIdentity, parseServerReport, type ServerFacts, type ServerIdentity } from './parse-report.ts'
import script from './report-facts.sh'
import { serverError } from './server-failures.ts'
import {
  directRoute,
  formatPins,
  verifyServers,
  type ServerLoginRequest,
  type ServerWithHostKey,
  type VerifiedLogins,
} from './verify-servers.ts'

export interface VerifiedServer extends ServerFacts {
  readonly login: SshEndpoint
  /** Of the verified host key, as "SHA256:…". */
  readonly fingerprint: string
  /** Complete lines for known_hosts, which pin that key for the login address and for each of `addresses`. */
  readonly pins: string
}

export type IdentifiedServer = ServerWithHostKey & ServerIdentity

/**
 * Returns the servers in the order given. Throws a FailureError for the first server that cannot be verified, read or
 * described. Its code is "server-needs-import" for a bond, a VLAN, a DHCP address or a member of a cluster.
 */
export async function readServerFacts(request: ServerLoginRequest): Promise<readonly VerifiedServer[]> {
  return await readReports(await verifyServers(request), (server, report) => {
    const { login, key } = server
    const facts = parseServerReport(report, login)
    return { ...facts, login, fingerprint: sshKeyFingerprint(key), pins: formatPins(server, facts.addresses) }
  })
}

/** Returns the servers in the order given. Throws a FailureError for the first server that cannot be read. */
export function identifyServers(logins: VerifiedLogins): Promise<readonly IdentifiedServer[]> {
  return readReports(logins, (server, report) => ({ ...server, ...parseServerIdentity(report, server.login) }))
}

async function readReports<Server extends Pick<VerifiedServer, 'name' | 'login'>>(
  { servers, connect }: VerifiedLogins,
  parse: (server: ServerWithHostKey, report: string) => Server,
): Promise<readonly Server[]> {
  const results: Server[] = []
  for (const server of servers) {
    const result = parse(server, await queryWithoutLab(() => readReport(server, connect)))
    const index = results.findIndex(({ name }) => name.toLowerCase() === result.name.toLowerCase())
    if (index >= 0) throw duplicateNameError(result.name, servers[index]!, server)
    results.push(result)
  }
  return results
}

async function readReport({ host, login }: ServerWithHostKey, connect: SshHostConnector): Promise<string> {
  const remote = await connect(host, directRoute(login))
  try {
    return (await remote.exec(rootShellCommand(login), script.text, 60_000)).stdout
  } finally {
    remote.close()
  }
}

function duplicateNameError(name: string, first: ServerWithHostKey, second: ServerWithHostKey): FailureError {
  const what = `${first.login.address} and ${second.login.address} both have the host name "${name}"`
  const rename = 'give each server its own name in /etc/hostname and /etc/hosts, and reboot it'
  // Clones of one installation have the same key too.
  const next = first.key.equals(second.key) ? `list each server once, or ${rename}` : rename
  return serverError('node-identity-mismatch', second.login, what, next)
}
