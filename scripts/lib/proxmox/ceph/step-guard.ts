/** Asks Ceph before a step that touches some of its nodes, and checks afterwards that Ceph is back. */
import { failed, type FailureError } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import type { DeployEventListener } from '../../hosts/event.ts'
import type { Session } from '../../hosts/session.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  adviseOnCephObstacles,
  findObstaclesToStoppingCephNodes,
  type CephAcceptance,
  type CephObstacle,
} from './may-stop.ts'
import { listHostsWithCeph, type CephCandidate } from './members.ts'
import { testNewCephConnections } from './new-connections.ts'
import { readCephCluster } from './read-cluster.ts'
import { listCephRegressions, type CephSnapshot } from './regressions.ts'
import { listCephMemberNodes, type CephReport } from './report.ts'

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
  const { session, clock, nodes, lost } = context
  const untouched = listHostsWithCeph(nodes).find((host) => !touched.includes(host))
  const read = () => readCephCluster(session, nodes, untouched)
  const takeSnapshot = async (report: CephReport): Promise<CephSnapshot> => {
    const peers = unique([...listCephMemberNodes(report), ...listHostsWithCeph(nodes)])
    const sources = peers.filter((host) => !lost.includes(host))
    return { report, connections: await testNewCephConnections(session, report, sources, touched) }
  }
  const readObstacles = async () => {
    const reading = await read()
    const obstacles =
      waitSeconds === null ? [] : await findObstaclesToStoppingCephNodes(session, reading, touched, context)
    return { reading, obstacles }
  }
  const listFaultsSince = async (snapshot: CephSnapshot): Promise<readonly string[]> => {
    const reading = await read()
    if (reading.kind !== 'answered') return [reading.kind === 'no-answer' ? reading.why : 'Ceph does not answer']
    return listCephRegressions(snapshot, await takeSnapshot(reading.report), context.acceptedChecks)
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
      before = reading.kind === 'answered' ? await takeSnapshot(reading.report) : null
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
