/**
 * Opens new connections between Ceph's nodes. A firewall lets established connections continue, so Ceph can look
 * healthy until a daemon next connects.
 */
import { nullForFailure } from '../../failure.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import type { CephDaemon, CephEndpoint, CephReport } from './report.ts'
import { describeCephCommandFailure, runCeph } from './run-ceph.ts'

/** Why each connection failed, or null if it works. The keys stay the same if a daemon moves to other ports. */
export type CephConnectionResults = ReadonlyMap<string, string | null>

/** Prints each ADDRESS/PORT argument that accepts a connection. The `ceph` program itself needs Python. */
const connectProgram = `# quorate ceph probe
import socket, sys
from concurrent.futures import ThreadPoolExecutor
def accepts(target):
    address, port = target.split("/")
    try:
        socket.create_connection((address, int(port)), 3).close()
    except OSError:
        return False
    return True
targets = sys.argv[1:]
print(*(target for target, ok in zip(targets, ThreadPoolExecutor(256).map(accepts, targets)) if ok))
`

/** Tests both directions between the `touched` nodes and the other `nodes`, in the public and the cluster network. */
export async function testNewCephConnections(
  session: Session,
  report: CephReport,
  nodes: readonly string[],
  touched: readonly string[],
): Promise<CephConnectionResults> {
  const listeners = listListeners(report)
  const isTested = (source: string, { node }: CephListener) =>
    node !== source && (touched.includes(source) || touched.includes(node ?? ''))
  const results = await Promise.all([
    ...nodes.map((source) =>
      connectFrom(
        session,
        source,
        listeners.filter((each) => isTested(source, each)),
      ),
    ),
    ...touched.map(async (node) => {
      const result = await runCeph(session, node, ['quorum_status'])
      return [[`${node} client`, result.exit === 0 ? null : describeCephCommandFailure(result)] as const]
    }),
  ])
  return new Map(results.flat())
}

interface CephListener extends CephEndpoint {
  readonly key: string
  readonly daemon: string
  readonly node: string | null
}

function listListeners({ monitors, osds, managers, metadataServers }: CephReport): readonly CephListener[] {
  const list = (type: string, { id, node, isUp }: CephDaemon, endpoints: readonly CephEndpoint[]) =>
    (isUp ? endpoints : []).map((each, index) => ({
      ...each,
      node,
      daemon: `${type}.${id}`,
      key: `${type}.${id} ${index}`,
    }))
  return [
    ...monitors.flatMap((monitor) => list('mon', monitor, monitor.endpoints)),
    ...osds.flatMap((osd) => list('osd', osd, [...osd.endpoints, ...osd.clusterEndpoints])),
    ...managers.flatMap((manager) => list('mgr', manager, manager.endpoints)),
    ...metadataServers.flatMap((server) => list('mds', server, server.endpoints)),
  ]
}

async function connectFrom(
  session: Session,
  source: string,
  listeners: readonly CephListener[],
): Promise<readonly (readonly [string, string | null])[]> {
  if (listeners.length === 0) return []
  const target = ({ ip, port }: CephEndpoint) => `${ip}/${port}`
  const command = ['python3', '-I', '-c', connectProgram, ...new Set(listeners.map(target))]
  const results = await runBatchedHostCommands(source, session, [command]).catch(nullForFailure)
  const open = new Set(results?.[0]?.stdout.split(/\s+/))
  return listeners.map((listener) => [
    `${source} ${listener.key}`,
    open.has(target(listener))
      ? null
      : `${source} cannot connect to ${listener.daemon} (${listener.ip} port ${listener.port})`,
  ])
}
