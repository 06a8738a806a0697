/** Verifies that root can still log in from the other cluster nodes after a user's sshd file has changed. */
import { isIP } from 'node:net'
import { isSshdPath } from '../../../../../renderers/shared/access-paths.ts'
import { timeoutFactor } from '../../../bundle/timeout-factors.ts'
import { asFailure, type Fault } from '../../../failure.ts'
import type { HostWrite } from '../../../rollout/rollout.ts'
import { runBatchedCommands } from '../../../hosts/probe.ts'
import type { Session } from '../../../hosts/session.ts'
import { truncateOutput } from '../../../hosts/truncate-output.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { nodeSshLoginCommand } from '../../../proxmox/cluster/check-node-replacement.ts'
import type { StepContext } from '../context.ts'
import { manifestOfChangedFile } from '../files/staged-files.ts'
import type { RolloutState } from '../rollout-state.ts'
import { pollUntil } from '../../../hosts/poll-until.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import type { FileChange } from '../../../bundle/compare.ts'

export interface NodeWithPeers {
  readonly host: string
  readonly isProxmox: boolean
  readonly peers: readonly string[]
}

type Argv = readonly string[]

export interface PeerLogin {
  readonly host: string
  readonly peer: string
  /** The login works if any of these commands succeeds on the peer. */
  readonly commands: readonly Argv[]
}

/** By default, sshd starts to drop connections when ten are waiting to authenticate (MaxStartups). */
const maxPeers = 4
const retryForMs = 8000

/** Prints the node's address in the cluster, and its addresses in the migration network. $1 is its name. */
const proxmoxAddressScript = String.raw`cd "$QUORATE_ROOT/etc/pve" || exit
sed -n "s/^ *\"$1\": .*\"ip\": \"\([^\"]*\)\".*/inet \1/p" .members
for subnet in $(sed -nE 's/^(migration|replication):.*network=([^, ]*).*/\2/p' datacenter.cfg); do ip -o addr show to "$subnet"; done`

/** Empty unless the write changes a user's sshd file on a node that has peers. */
export function findNodeWithPeers(state: RolloutState, { host, changes }: HostWrite): readonly NodeWithPeers[] {
  const { hosts } = state.target
  const bundle = hosts[host]
  const isUserSshdFile = (change: FileChange) =>
    isSshdPath(change.path) && change.stays !== true && manifestOfChangedFile(state, change).removal !== undefined
  if (!changes.some(isUserSshdFile) || bundle?.kind !== 'node') return []
  const runsProxmox = (name: string) => (state.facts.get(name)?.pve ?? null) !== null
  const isProxmox = runsProxmox(host)
  const members = isProxmox
    ? Object.keys(hosts).filter(runsProxmox)
    : bundle.groups.flatMap((group) => (group.kind === 'quorum' ? group.members.map((member) => member.host) : []))
  const peers = unique(members).filter(
    (name) => name !== host && hosts[name]?.kind === 'node' && state.facts.has(name) && !state.lost.has(name),
  )
  return peers.length === 0 ? [] : [{ host, isProxmox, peers: peers.slice(0, maxPeers) }]
}

/** Returns the logins that work now. Throws a FailureError if a node or a peer does not respond. */
export async function findWorkingPeerLogins(session: Session, nodes: readonly NodeWithPeers[]): Promise<PeerLogin[]> {
  const logins = (await mapConcurrently(nodes, (node) => listPeerLogins(session, node))).flat()
  const tested = await mapConcurrently(logins, async (login) => {
    const results = await runBatchedCommands(login.peer, session, login.commands)
    return { ...login, commands: login.commands.filter((_, index) => results[index]?.exit === 0) }
  })
  return tested.filter(({ commands }) => commands.length > 0)
}

/** Returns a fault for each login that fails. Retries for a while, but not past `until`. */
export async function describeFailedPeerLogins(
  { session, clock }: StepContext,
  logins: readonly PeerLogin[],
  until: number,
): Promise<readonly Fault[]> {
  const faults = await mapConcurrently(logins, async (login) => {
    const reason = await pollUntil(clock, {
      awaited: `${login.host} to accept root's login from ${login.peer}`,
      poll: () => testPeerLogin(session, login),
      // A rejection is final, and repeating it would make sshd or fail2ban block the peer.
      isDone: (found) => found === null || found.text.includes('Permission denied'),
      deadline: Math.min(until, clock.now() + retryForMs * timeoutFactor(session, login.host, login.peer)),
      pauseMs: 1000,
    })
    if (reason === null) return []
    return [{ ...reason, text: `root can no longer log in to ${login.host} from ${login.peer} (${reason.text})` }]
  })
  return faults.flat()
}

/** Proxmox VE needs particular addresses. In another cluster, any address will do. */
async function listPeerLogins(session: Session, { host, isProxmox, peers }: NodeWithPeers): Promise<PeerLogin[]> {
  const query = isProxmox
    ? ['sh', '-c', proxmoxAddressScript, 'sh', host]
    : ['ip', '-o', 'addr', 'show', 'scope', 'global']
  const [result] = await runBatchedCommands(host, session, [query])
  const addresses = unique(result?.stdout.match(/(?<=\binet6? )[^\s/]+/g)).filter((text) => isIP(text) !== 0)
  const alternatives = (factor: number) =>
    isProxmox
      ? addresses.map((address) => [nodeSshLoginCommand(host, address, factor), plainLoginCommand(address, factor)])
      : [[host, ...addresses].map((address) => plainLoginCommand(address, factor))]
  return peers.flatMap((peer) =>
    alternatives(timeoutFactor(session, peer)).map((commands) => ({ host, peer, commands })),
  )
}

/** A peer that does not know the host key gives up before it tries to authenticate. */
function plainLoginCommand(address: string, factor: number): Argv {
  const timeout = `ConnectTimeout=${5 * factor}`
  const options = ['BatchMode=yes', timeout, 'StrictHostKeyChecking=yes', 'ControlPath=none', 'UpdateHostKeys=no']
  return ['ssh', ...options.flatMap((option) => ['-o', option]), `root@${address}`, 'true']
}

/** Returns why the login fails, or null if it works. */
async function testPeerLogin(session: Session, { peer, commands }: PeerLogin): Promise<Fault | null> {
  try {
    const results = await runBatchedCommands(peer, session, commands)
    if (results.some(({ exit }) => exit === 0)) return null
    const lastLine = results[0]?.stderr.trim().split('\n').at(-1)
    return { text: truncateOutput(lastLine || `ssh exited with ${results[0]?.exit}`, 200) }
  } catch (error) {
    const { failure, traits } = asFailure(error)
    return { text: failure.what, traits }
  }
}
