/** Runs inside the namespace of real-server.test.ts. Reads the server in several ways, and prints the results as JSON. */
import { execSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { waitForSshdPort } from '../../../scripts/lib/bench/openssh-servers.ts'
import { FailureError, type Failure } from '../../../scripts/lib/failure.ts'
import {
  readServerFacts,
  type ServerFactsRequest,
  type VerifiedServer,
} from '../../../scripts/lib/repository/server-facts/read-server-facts.ts'

export interface RealServerAttempt {
  readonly server?: VerifiedServer | undefined
  readonly failure?: Failure
  /** How many logins sshd accepted during the attempt. */
  readonly logins: number
}

export interface RealServerResults {
  readonly fingerprint: string
  readonly publicKey: string
  readonly attempts: Readonly<Record<string, RealServerAttempt>>
}

const shell = (command: string) => execSync(command, { encoding: 'utf8' }).trim()
const countLogins = () => readFileSync('/mnt/log', 'utf8').split('Accepted publickey').length - 1
const fingerprintOf = (key: string) => shell(`ssh-keygen -lf /mnt/${key}.pub`).split(' ')[1]!

async function attempt(server: string, request: Partial<ServerFactsRequest> = {}): Promise<RealServerAttempt> {
  const before = countLogins()
  const defaults = { servers: [server], identity: '/mnt/client', agent: undefined, knownHosts: '/dev/null', ask: null }
  try {
    const [facts] = await readServerFacts({ ...defaults, ...request })
    return { server: facts, logins: countLogins() - before }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { failure: error.failure, logins: countLogins() - before }
  }
}

await waitForSshdPort(2222, () => readFileSync('/mnt/log', 'utf8'))
const address = '198.51.100.11:2222'
const fingerprint = fingerprintOf('host')
const attempts: Record<string, RealServerAttempt> = {
  fingerprint: await attempt(`root@${address}=${fingerprint}`),
  knownHosts: await attempt(address, { knownHosts: '/mnt/known' }),
  confirmed: await attempt('[2001:db8::11]:2222', { ask: async (text) => (text.includes(fingerprint) ? 'yes' : '') }),
  declined: await attempt(address, { ask: async () => 'no' }),
  noTerminal: await attempt(address),
  otherFingerprint: await attempt(`${address}=${fingerprintOf('client')}`),
  changed: await attempt(address, { knownHosts: '/mnt/changed', ask: async () => 'yes' }),
  revoked: await attempt(`${address}=${fingerprint}`, { knownHosts: '/mnt/revoked' }),
  twice: await attempt(address, { servers: [address, `root@${address}`], knownHosts: '/mnt/known' }),
}
shell('ip address change 198.51.100.11/32 dev vmbr0 valid_lft 3600 preferred_lft 3600')
attempts['leased'] = await attempt(`${address}=${fingerprint}`)
const results: RealServerResults = { fingerprint, publicKey: shell('cat /mnt/host.pub'), attempts }
process.stdout.write(JSON.stringify(results))
