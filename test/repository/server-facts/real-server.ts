/** Runs inside the namespace of real-server.test.ts. Reads the server in several ways, and prints the results as JSON. */
import { execSync } from 'node:child_process'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { waitForSshdPort } from '../../../scripts/lib/bench/openssh-servers.ts'
import { FailureError, type Failure } from '../../../scripts/lib/failure.ts'
import { readServerFacts, type VerifiedServer } from '../../../scripts/lib/repository/server-facts/read-server-facts.ts'
import type { ServerLoginRequest } from '../../../scripts/lib/repository/server-facts/verify-servers.ts'
import { runCli } from '../../../scripts/quorate.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'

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
  readonly commands: Awaited<ReturnType<typeof runCommandsWithSshConfig>>
}

const shell = (command: string) => execSync(command, { encoding: 'utf8' }).trim()
const countLogins = () => readFileSync('/mnt/log', 'utf8').split('Accepted publickey').length - 1
const fingerprintOf = (key: string) => shell(`ssh-keygen -lf /mnt/${key}.pub`).split(' ')[1]!

async function attempt(server: string, request: Partial<ServerLoginRequest> = {}): Promise<RealServerAttempt> {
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

/** `forwarded` lists the addresses to which sshd forwarded connections as a jump host. */
async function runQuorate(...args: readonly string[]) {
  const before = readFileSync('/mnt/log', 'utf8').length
  const { printed, terminal } = recordingTerminal()
  const exit = await runCli(args, terminal, {
    onInterrupt() {},
    isWorkflow: false,
    readOutput: async () => [],
    onLeak() {},
  })
  const targets = readFileSync('/mnt/log', 'utf8')
    .slice(before)
    .match(/(?<=direct_tcpip: .* target )\S+/g)
  return { exit, output: printed.out + printed.note, forwarded: [...new Set(targets)] }
}

/** The same sshd is also the jump host "gate" at its IPv6 address, and later a second node. */
async function runCommandsWithSshConfig(fingerprint: string) {
  const hostKey = readFileSync('/mnt/host.pub', 'utf8')
  writeFileSync('/mnt/gate', `[2001:db8::11]:2222 ${hostKey}`)
  const blocks = [
    'IdentityFile /mnt/client\nUserKnownHostsFile /mnt/gate',
    'Host gate\nHostName 2001:db8::11\nPort 2222',
    'Host box\nHostName 198.51.100.11\nPort 2222\nProxyJump gate',
    'Host pve2\nProxyJump pve1',
  ]
  writeFileSync('/mnt/ssh_config', `${blocks.join('\n')}\n`)
  process.env['QUORATE_SSH_CONFIG'] = '/mnt/ssh_config'
  const init = await runQuorate(
    'init',
    '/mnt/new',
    '--ci',
    'none',
    '--guests',
    'none',
    '--server',
    `box=${fingerprint}`,
  )
  if (init.exit !== 0) throw new Error(init.output)
  shell('ip address add 198.51.100.12/32 dev lo')
  writeFileSync(
    '/mnt/new/lab/nodes/pve2.yaml',
    'id: 2\naddresses:\n  public: { port: eno1, address: 198.51.100.12/32 }\n',
  )
  appendFileSync('/mnt/new/lab/known_hosts', `[198.51.100.12]:2222 ${hostKey}`)
  const status = await runQuorate('status', '--lab', '/mnt/new/lab')
  process.env['QUORATE_SSH_CONFIG'] = 'none'
  return { init, status, labFile: readFileSync('/mnt/new/lab/lab.yaml', 'utf8') }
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
const commands = await runCommandsWithSshConfig(fingerprint)
shell('ip address change 198.51.100.11/32 dev vmbr0 valid_lft 3600 preferred_lft 3600')
attempts['leased'] = await attempt(`${address}=${fingerprint}`)
const results: RealServerResults = { fingerprint, publicKey: shell('cat /mnt/host.pub'), attempts, commands }
process.stdout.write(JSON.stringify(results))
