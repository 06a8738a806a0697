/** Watches the nodes until their shutdown or startup has ended, and judges it. They continue without the deployer. */
import { runsProxmox } from '../../../../renderers/renderer.ts'
import type { Clock } from '../../clock.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import type { Session } from '../../hosts/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { Failure } from '../../failure.ts'
import { unique, filterValues } from '../../../../renderers/shared/collections.ts'
import { queryPowerProgress, type NodePowerProgress, type PowerSurvey } from './node-program.ts'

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

export async function followNodes(watcher: PowerWatcher, { lab, plans }: PowerSurvey): Promise<FollowedNode[]> {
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

export interface NodePowerResult {
  readonly node: string
  /**
   * off: it had stopped its guests, and no longer answers. continuing: contact ended earlier, and the node goes on by
   * itself. unfinished: it is still working, or has stopped halfway.
   */
  readonly state: 'unchanged' | 'off' | 'continuing' | 'started' | 'unfinished' | 'unknown'
  readonly notes: readonly string[]
}

export interface PowerResult {
  readonly nodes: readonly NodePowerResult[]
  readonly failure: Failure | null
}

const lastPhases = ['guests-stopped', 'replicated', 'lrm-stopped', 'ready', 'off']

/** `isRouteStopped`: the connection depends on a guest or on another node, so its loss is expected. */
export function judgeShutdown(followed: readonly FollowedNode[], isRouteStopped: boolean): PowerResult {
  const nodes = followed.map(({ node, progress: { phase, error }, isReachable }): NodePowerResult => {
    if (isReachable || phase === 'failed')
      return { node, state: phase === null ? 'unchanged' : 'unfinished', notes: error === '' ? [] : [error] }
    if (lastPhases.includes(phase ?? '')) return { node, state: 'off', notes: [] }
    return { node, state: isRouteStopped ? 'continuing' : 'unknown', notes: [] }
  })
  const stopped = listNames(nodes, 'unchanged', 'unfinished')
  if (stopped !== '') {
    const reasons = unique(nodes.flatMap(({ notes }) => notes))
    // The other nodes only report that one has stopped.
    const causes = reasons.filter((reason) => !reason.startsWith('the shutdown has stopped on'))
    const why = (causes.length > 0 ? causes : reasons).join('; ') || 'see "journalctl -u quorate-shutdown" there'
    const what = `the shutdown did not finish on ${stopped}: ${why}`
    const now = 'these nodes are on; guests may be shut down, and HA may be disarmed'
    const next = 'fix the problem and run the same command again, or undo the shutdown with "quorate startup --apply"'
    return { nodes, failure: { code: 'shutdown-unfinished', what, where: stopped, now, next } }
  }
  const unknown = listNames(nodes, 'unknown')
  if (unknown === '') return { nodes, failure: null }
  const what = `contact with ${unknown} was lost before the guests there had stopped`
  const now = 'the nodes continue by themselves; this is expected if your connection runs through a guest'
  const next = "check on the nodes' consoles that they are off"
  return { nodes, failure: { code: 'host-unreachable', what, where: unknown, now, next } }
}

/** A node in `without` is expected to be missing. */
export function judgeStartup(followed: readonly FollowedNode[], without: readonly string[]): PowerResult {
  const nodes = followed.map(({ node, progress: { phase, problems }, isReachable }): NodePowerResult => {
    const notes = Object.values(filterValues(problems, (_, key) => !without.includes(key.replace(/^node /, ''))))
    if (!isReachable) return { node, state: 'unknown', notes }
    return { node, state: phase === null && notes.length === 0 ? 'started' : 'unfinished', notes }
  })
  const where = listNames(nodes, 'unfinished', 'unknown')
  if (where === '') return { nodes, failure: null }
  const what = `the startup did not finish on ${where}`
  const now = unique(nodes.flatMap(({ notes }) => notes)).join('; ') || 'guests may still be shut down'
  const next = 'see "journalctl -u quorate-startup" there, fix the problem, and run the same command again'
  return { nodes, failure: { code: 'startup-unfinished', what, where, now, next } }
}

function listNames(nodes: readonly NodePowerResult[], ...states: readonly NodePowerResult['state'][]): string {
  return nodes.flatMap(({ node, state }) => (states.includes(state) ? [node] : [])).join(', ')
}
