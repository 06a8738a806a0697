/** Watches the nodes until their shutdown or startup has ended. They continue without the deployer. */
import { runsProxmox } from '../../../../renderers/renderer.ts'
import type { Clock } from '../../clock.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import type { Session } from '../../hosts/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { queryPowerProgress, type NodePowerProgress } from './node-program.ts'
import type { PowerSurvey } from './survey-nodes.ts'

export interface FollowedNode {
  readonly node: string
  /** The last that the node has reported. */
  readonly progress: NodePowerProgress
  readonly isReachable: boolean
}

export interface PowerWatcher {
  readonly session: Session
  readonly clock: Clock
  reportProgress(node: string, detail: string): void
}

/** Above the sum of the nodes' own limits for backups, guests and replication. */
const maxFollowMs = 4 * 3_600_000
/** A node counts as gone after this many failed queries in a row. */
const maxMisses = 2

/** What a node does after it has reached each phase. */
const activities: Readonly<Record<string, string>> = {
  joined: 'waiting for the other nodes, and for backups and migrations',
  idle: 'releasing HA',
  'ha-released': 'shutting down guests',
  'guests-stopped': 'its guests have stopped; replicating',
  replicated: 'closing the watchdog',
  'lrm-stopped': 'closing the watchdog',
  ready: 'ready to power off',
  off: 'powering off',
  starting: 'starting guests, once the other nodes and the storage are there',
  'guests-started': 'restoring HA',
}

export async function followNodes(
  watcher: PowerWatcher,
  { lab, plans }: PowerSurvey,
): Promise<readonly FollowedNode[]> {
  const { session, clock } = watcher
  const names = new Map([...plans.values()].flatMap(({ guests }) => guests.map(({ vmid, name }) => [vmid, name])))
  const nodes = [...plans].map(([node, plan]) => ({ node, progress: plan as NodePowerProgress, misses: 0, said: '' }))
  const hasEnded = ({ progress, misses }: (typeof nodes)[number]) =>
    misses >= maxMisses || (misses === 0 && !progress.isRunning)
  // After a failure, a node without Proxmox VE would wait for hours.
  const isAwaited = ({ node }: { readonly node: string }) =>
    runsProxmox(lab.hosts[node]) || nodes.every(({ progress }) => progress.isRunning)
  await pollUntil(clock, {
    awaited: 'the nodes to finish',
    poll: () =>
      mapConcurrently(nodes, async (each) => {
        const report = await queryPowerProgress(session, each.node)
        each.misses = 'cause' in report ? each.misses + 1 : 0
        if ('cause' in report) return
        each.progress = report
        const pending = report.pending.map((vmid) => names.get(vmid) ?? vmid).join(', ')
        const activity = activities[report.phase ?? ''] ?? ''
        const detail = activity === '' || pending === '' ? activity : `${activity}: ${pending}`
        if (detail !== '' && detail !== each.said) watcher.reportProgress(each.node, detail)
        each.said = detail
      }),
    isDone: () => nodes.filter(isAwaited).every(hasEnded),
    deadline: clock.now() + maxFollowMs,
    pauseMs: 2500,
  })
  return nodes.map(({ node, progress, misses }) => ({ node, progress, isReachable: misses === 0 }))
}
