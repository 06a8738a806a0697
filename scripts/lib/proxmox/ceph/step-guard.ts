/** Asks Ceph before a step that touches some of its nodes, and checks afterwards that Ceph is back. */
import { failed, nullForFailure, type FailureError } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import type { DeployEventListener } from '../../hosts/event.ts'
import type { Session } from '../../hosts/session.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import {
  adviseOnCephObstacles,
  findCephObstacles,
  formatCephCheck,
  listBlockingCephChecks,
  type CephAcceptance,
  type CephObstacle,
} from './may-stop.ts'
import { listHostsWithCeph, readCephCluster, describeCephFailure, runCeph } from './read-cluster.ts'
import {
  listCephMemberNodes,
  type CephCandidate,
  type CephReport,
  type CephDaemon,
  type CephEndpoint,
} from './report.ts'

export interface CephStepGuard {
  /** Throws a FailureError if Ceph cannot spare the step's nodes. Returns a summary for the progress output. */
  assertMayStart(): Promise<string>
  /** Returns null once Ceph is back, or else what is still wrong at `until`. */
  waitUntilRecovered(until: number): Promise<string | null>
}

export interface CephGateContext extends CephAcceptance {
  readonly session: Session
  readonly clock: Clock
  readonly report: DeployEventListener
  readonly nodes: readonly CephCandidate[]
  readonly lost: readonly string[]
  /** Called repeatedly while the gate waits. May throw a FailureError to end the wait. */
  onPoll(): Promise<void>
}

/** Added to a step's rollback timer. Covers an election of the monitors, and OSDs that were marked down. */
export const cephReturnSeconds = 45

const gatePollMs = 5000
const returnPollMs = 2000

/** The gate waits up to `waitSeconds` for Ceph's consent. With null it only records the state before the step. */
export function createCephStepGuard(
  context: CephGateContext,
  touched: readonly string[],
  waitSeconds: number | null,
): CephStepGuard {
  const { session, clock, nodes } = context
  const untouched = listHostsWithCeph(nodes).find((host) => !touched.includes(host))
  const read = () => readCephCluster(session, nodes, untouched)
  const readObstacles = async () => {
    const reading = await read()
    const obstacles = waitSeconds === null ? [] : await findCephObstacles(session, reading, touched, context)
    return { reading, obstacles }
  }
  const listFaultsSince = async (snapshot: CephSnapshot): Promise<readonly string[]> => {
    const reading = await read()
    if (reading.kind !== 'answered') return [reading.kind === 'no-answer' ? reading.why : 'Ceph does not answer']
    return listRegressions(snapshot, await takeSnapshot(context, touched, reading.report), context.acceptedChecks)
  }
  let before: CephSnapshot | null = null

  return {
    async assertMayStart() {
      const deadline = clock.now() + (waitSeconds ?? 0) * 1000
      let reported = ''
      const { reading, obstacles } = await pollUntil(clock, {
        awaited: `Ceph to be able to spare ${touched.join(', ')}`,
        poll: readObstacles,
        isDone: (found) => found.obstacles.length === 0,
        deadline,
        pauseMs: gatePollMs,
        async beforePause(found) {
          const why = found.obstacles.map((obstacle) => obstacle.why).join('; ')
          const secondsLeft = Math.ceil((deadline - clock.now()) / 1000)
          if (why !== reported)
            context.report({ kind: 'waiting', detail: `waiting up to ${secondsLeft} s for Ceph: ${why}` })
          reported = why
          await context.onPoll()
        },
      })
      if (obstacles.length > 0) throw cephRefusal(touched, obstacles, 'the step was not started')
      before = reading.kind === 'answered' ? await takeSnapshot(context, touched, reading.report) : null
      const isAccepted = context.acceptOutage.some((id) => /^ceph(\.|$)/.test(id))
      return isAccepted ? 'a Ceph outage is accepted' : `Ceph can spare ${touched.join(', ')}`
    },

    async waitUntilRecovered(until) {
      const snapshot = before
      if (snapshot === null) return null
      const faults = await pollUntil(clock, {
        awaited: `Ceph to recover on ${touched.join(', ')}`,
        poll: () => listFaultsSince(snapshot),
        isDone: ({ length }) => length === 0,
        deadline: until - returnPollMs,
        pauseMs: returnPollMs,
      })
      const more = faults.length > 4 ? `; and ${faults.length - 4} more` : ''
      return faults.length === 0 ? null : `Ceph did not recover: ${faults.slice(0, 4).join('; ')}${more}`
    },
  }
}

export function cephRefusal(nodes: readonly string[], obstacles: readonly CephObstacle[], now: string): FailureError {
  return failed('ceph-not-ready', nodes.join(', '), {
    what: `it is not safe to interrupt Ceph on ${nodes.join(', ')}: ${obstacles.map(({ why }) => why).join('; ')}`,
    now,
    next: adviseOnCephObstacles(obstacles, 'deploy'),
  })
}

interface CephSnapshot {
  readonly report: CephReport
  /** Why each connection failed, or null if it works. The keys stay the same if a daemon moves to other ports. */
  readonly connections: ReadonlyMap<string, string | null>
}

type Connection = readonly [key: string, fault: string | null]

interface CephListener extends CephEndpoint {
  readonly key: string
  readonly daemon: string
}

/**
 * Opens new connections in both directions between the `touched` nodes and the others, in the public and the cluster
 * network. A firewall lets established connections continue, so Ceph can look healthy until a daemon next connects.
 */
async function takeSnapshot(
  context: CephGateContext,
  touched: readonly string[],
  report: CephReport,
): Promise<CephSnapshot> {
  const { session, nodes, lost } = context
  const peers = unique([...listCephMemberNodes(report), ...listHostsWithCeph(nodes)])
  const listeners = listRunningDaemons(report).flatMap(({ id, node, endpoints }) =>
    endpoints.map((endpoint, index) => ({ ...endpoint, node, daemon: id, key: `${id} ${index}` })),
  )
  const listTargets = (source: string) =>
    listeners.filter(({ node }) => node !== source && (touched.includes(source) || touched.includes(node ?? '')))
  const results = await Promise.all([
    ...peers.filter((host) => !lost.includes(host)).map((host) => connectFrom(session, host, listTargets(host))),
    ...touched.map(async (node): Promise<Connection[]> => {
      const result = await runCeph(session, node, ['quorum_status'])
      return [[`${node} client`, result.exit === 0 ? null : describeCephFailure(result)]]
    }),
  ])
  return { report, connections: new Map(results.flat()) }
}

/** Their IDs include the type, and their endpoints those in the cluster network. */
function listRunningDaemons({ monitors, osds, managers, metadataServers }: CephReport): readonly CephDaemon[] {
  const osd = osds.map((each) => ({ ...each, endpoints: [...each.endpoints, ...each.clusterEndpoints] }))
  return Object.entries({ mon: monitors, osd, mgr: managers, mds: metadataServers }).flatMap(([type, daemons]) =>
    daemons.filter(({ isUp }) => isUp).map((daemon) => ({ ...daemon, id: `${type}.${daemon.id}` })),
  )
}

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

async function connectFrom(session: Session, source: string, listeners: CephListener[]): Promise<Connection[]> {
  if (listeners.length === 0) return []
  const target = ({ ip, port }: CephEndpoint) => `${ip}/${port}`
  const command = ['python3', '-I', '-c', connectProgram, ...new Set(listeners.map(target))]
  const results = await runBatchedCommands(source, session, [command]).catch(nullForFailure)
  const open = new Set(results?.[0]?.stdout.split(/\s+/))
  return listeners.map((listener) => {
    const fault = `${source} cannot connect to ${listener.daemon} (${listener.ip} port ${listener.port})`
    return [`${source} ${listener.key}`, open.has(target(listener)) ? null : fault]
  })
}

/** Any interruption may cause these for longer than a step lasts. The next step waits until they have cleared. */
const recoveryChecks = /^(PG_DEGRADED|OBJECT_MISPLACED|SLOW_OPS|OSD_SLOW_PING_TIME_\w+)$/

/** What was already broken is ignored, so that fixes can be deployed. */
function listRegressions(before: CephSnapshot, after: CephSnapshot, acceptedChecks: readonly string[]): string[] {
  const faults: string[] = []
  const running = new Set(listRunningDaemons(after.report).map(({ id }) => id))
  for (const { id } of listRunningDaemons(before.report)) if (!running.has(id)) faults.push(`${id} is down`)
  for (const [key, fault] of after.connections)
    if (fault !== null && before.connections.get(key) === null) faults.push(fault)
  const known = [...acceptedChecks, ...before.report.checks.map(({ name }) => name)]
  for (const check of listBlockingCephChecks(after.report, known))
    if (!recoveryChecks.test(check.name)) faults.push(formatCephCheck(check))
  return faults
}
