/**
 * Adds the quorum device to a running cluster, in the same order as "pvecm qdevice setup". The nodes alone keep the
 * majority of the votes, so the cluster stays quorate even if the device never votes.
 */
import type { QuorumDevice } from '../../../../../renderers/renderer.ts'
import { refused, failed, FailureError } from '../../../failure.ts'
import { controlQdeviceOnNode } from '../../../hosts/client/quorum-device.ts'
import { runBatchedHostCommands } from '../../../hosts/probe.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import type { QuorumDeviceContext } from './certificates.ts'
import { timeoutFactor } from '../../../bundle/timeout-factors.ts'
import { pollUntil } from '../../../hosts/poll-until.ts'
import { ifOnlyTooSlow } from '../../../ssh/too-slow.ts'

const quorumStatus = ['corosync-quorumtool', '-s']
const timeoutMs = 60_000

/** Throws a FailureError unless every node is quorate and sees all others. */
export async function refuseIncompleteCluster(run: QuorumDeviceContext, { nodes }: QuorumDevice): Promise<void> {
  const complete = new RegExp(String.raw`^Nodes:\s+${nodes.length}\s*$[^]*^Quorate:\s+Yes`, 'm')
  const names = (await findNodesNotMatching(run, nodes, quorumStatus, complete)).join(', ')
  if (names === '') return
  throw refused('cluster-not-quorate', names, {
    what: `the quorum device can only be added while all nodes are in the cluster, but corosync on ${names} does not see them all`,
    next: 'check "corosync-quorumtool -s" on each node; once all nodes see each other, deploy again',
  })
}

/** Can be repeated after an interruption. If the device does not vote, undoes its own edit and throws a FailureError. */
export async function addQuorumDeviceToCluster(run: QuorumDeviceContext, device: QuorumDevice): Promise<void> {
  const { session, report } = run
  const { host, nodes, address } = device
  report({ kind: 'waiting', detail: `adding the quorum device ${host} to the cluster "${device.cluster}"` })
  const hasEdited = await editCorosyncConf(run, device, 'add')
  const reason = await startAndAwaitVote(run, device)
  if (reason === null) return
  if (hasEdited) {
    for (const node of nodes) await controlQdeviceOnNode(session, node, 'stop')
    await editCorosyncConf(run, device, 'remove')
    for (const node of nodes) await controlQdeviceOnNode(session, node, 'record')
  }
  throw failed('quorum-device-setup-failed', host, {
    what: reason,
    now: `${hasEdited ? 'the device was removed from corosync.conf again' : 'the device is in corosync.conf'}; no step was started`,
    next: `check that the nodes reach ${address} on TCP port 5403, and "journalctl -u corosync-qdevice" on a node; then deploy again; ${ifOnlyTooSlow}`,
  })
}

/** pmxcfs distributes the file and reloads corosync. Without it, every node gets the file before the reload. */
async function editCorosyncConf(
  { session, target }: QuorumDeviceContext,
  { service, nodes, address, algorithm, tls, votes }: QuorumDevice,
  action: 'add' | 'remove',
): Promise<boolean> {
  const net = [`algorithm: ${algorithm}`, `host: ${address}`, `tls: ${tls}`].map((line) => `      ${line}`)
  const section = ['  device {', '    model: net', '    net {', ...net, '    }', `    votes: ${votes}`, '  }']
  const first = nodes[0]!
  const parts = target.hosts[first]?.parts.filter((part) => part.service === service) ?? []
  const isShared = parts.some(({ files }) => files.some(({ store }) => store === 'pmxcfs'))
  const before = await mapConcurrently(isShared ? [first] : nodes, (node) =>
    controlQdeviceOnNode(session, node, action, section),
  )
  if (!isShared) await controlQdeviceOnNode(session, first, 'reload')
  return before.some(({ isConfigured }) => !isConfigured)
}

/** Returns null once the device votes for every node, and otherwise the reason. */
async function startAndAwaitVote(run: QuorumDeviceContext, { nodes }: QuorumDevice): Promise<string | null> {
  const loadedKeys = ['corosync-cmapctl', 'nodelist.', 'quorum.']
  const notReloaded = await waitForOutput(run, nodes, loadedKeys, /^quorum\.device\.model /m)
  if (notReloaded.length > 0) return `corosync on ${notReloaded.join(', ')} did not load the quorum device`
  for (const node of nodes) {
    const result = await controlQdeviceOnNode(run.session, node, 'start').catch((error: unknown) => error)
    if (result instanceof Error) return result instanceof FailureError ? result.failure.what : result.message
  }
  const withoutVote = await waitForOutput(run, nodes, quorumStatus, /\sA,V,.*\(local\)/)
  return withoutVote.length === 0 ? null : `the quorum device does not vote for ${withoutVote.join(', ')}`
}

/** Returns the nodes whose output still does not match after the timeout. */
async function waitForOutput(
  run: QuorumDeviceContext,
  nodes: readonly string[],
  command: readonly string[],
  pattern: RegExp,
): Promise<readonly string[]> {
  return await pollUntil(run.clock, {
    awaited: 'corosync to use the quorum device',
    poll: () => findNodesNotMatching(run, nodes, command, pattern),
    isDone: (waiting) => waiting.length === 0,
    deadline: run.clock.now() + timeoutMs * timeoutFactor(run.session),
    pauseMs: 2000,
  })
}

async function findNodesNotMatching(
  { session }: QuorumDeviceContext,
  nodes: readonly string[],
  command: readonly string[],
  pattern: RegExp,
): Promise<readonly string[]> {
  const results = await mapConcurrently(nodes, (node) => runBatchedHostCommands(node, session, [command]))
  return nodes.filter((_, index) => !pattern.test(results[index]?.[0]?.stdout ?? ''))
}
