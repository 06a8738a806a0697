/**
 * Detects that a supposedly dead server is still up. Its corosync may be stopped or disconnected while its guests keep
 * running.
 */
import { refused } from '../../failure.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { CommandResult } from '../../hosts/probe-failure.ts'
import type { Session } from '../../hosts/session.ts'
import type { ReplacedNodeMembership } from './check-node-replacement.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

const corosyncConfPath = '/etc/pve/corosync.conf'

/**
 * Throws a FailureError if an online node can still reach the old server at one of its corosync addresses. The server
 * is identified by the SSH host key that Proxmox VE has stored. `newServerAddresses` are skipped, because the new
 * server may have been given the old key.
 */
export async function refuseIfReplacedNodeStillRuns(
  session: Session,
  { node, onlineNodes }: Pick<ReplacedNodeMembership, 'node' | 'onlineNodes'>,
  newServerAddresses: readonly string[],
): Promise<void> {
  const { texts } = await inspectFilesOnHost(onlineNodes[0] ?? '', session, [], [corosyncConfPath])
  const addresses = parseCorosyncNodeAddresses(texts[corosyncConfPath] ?? '', node).filter(
    (address) => !newServerAddresses.includes(address),
  )
  const attempts = onlineNodes.map(async (peer) => {
    const results = await runBatchedHostCommands(
      peer,
      session,
      addresses.map((address) => nodeSshLoginCommand(node, address, timeoutFactor(session, peer))),
    )
    return addresses.flatMap((address, index) => (hasReachedServer(results[index]) ? [{ peer, address }] : []))
  })
  const [first] = (await Promise.all(attempts)).flat()
  if (first === undefined) return
  throw refused('node-still-running', first.address, {
    what: `the old ${node} is still running: ${first.peer} reached it at ${first.address} and recognised its SSH host key`,
    next: `if the server can be repaired, start its corosync again (check "journalctl -u corosync" there); otherwise power it off permanently (on site or in your provider's console) and run again`,
  })
}

/** Returns the ringN_addr values of one node in corosync.conf. */
export function parseCorosyncNodeAddresses(text: string, node: string): readonly string[] {
  const nodes = [...text.matchAll(/\bnode\s*\{([^{}]*)\}/g)].map(([, body = '']) =>
    body.split('\n').map((line) => {
      const [, key = '', value = ''] = /^\s*(\w+)\s*:\s*(\S+)\s*$/.exec(line) ?? []
      return { key, value }
    }),
  )
  const nodeSettings =
    nodes.find((settings) => settings.some(({ key, value }) => key === 'name' && value === node)) ?? []
  return nodeSettings.flatMap(({ key, value }) =>
    /^ring\d_addr$/.test(key) && /^[\w:][\w.:-]*$/.test(value) ? [value] : [],
  )
}

/**
 * Logs in the way that nodes log in to each other (PVE/SSHInfo.pm). Also reads the known_hosts file of older versions.
 * `factor` is the timeout factor of the host that runs the command.
 */
export function nodeSshLoginCommand(node: string, address: string, factor = 1): readonly string[] {
  const knownHostsFiles = `/etc/pve/nodes/${node}/ssh_known_hosts /etc/pve/priv/known_hosts`
  const options = ['BatchMode=yes', `ConnectTimeout=${5 * factor}`, 'StrictHostKeyChecking=yes', `HostKeyAlias=${node}`]
  const all = [...options, `UserKnownHostsFile=${knownHostsFiles}`, 'GlobalKnownHostsFile=/dev/null']
  return ['ssh', ...all.flatMap((option) => ['-o', option]), `root@${address}`, 'true']
}

/**
 * ssh(1) attempts a login only after it has verified the host key, and ConnectTimeout limits everything before that. So
 * a command that hits the longer probe timeout (exit 124) has reached the server. Its login is just slow, for example
 * because /etc/pve hangs.
 */
function hasReachedServer(result: CommandResult | undefined): boolean {
  return result !== undefined && ([0, 124].includes(result.exit) || result.stderr.includes('Permission denied'))
}
