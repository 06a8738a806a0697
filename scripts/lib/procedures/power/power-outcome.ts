/** Derives the result of a shutdown or a startup from what the nodes last reported. Pure. */
import type { Failure } from '../../failure.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { FollowedNode } from './follow-nodes.ts'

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
  const [stopped, unknown] = [listNames(nodes, 'unchanged', 'unfinished'), listNames(nodes, 'unknown')]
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
  if (unknown === '') return { nodes, failure: null }
  const what = `contact with ${unknown} was lost before the guests there had stopped`
  const now = 'the nodes continue by themselves; this is expected if your connection runs through a guest'
  const next = "check on the nodes' consoles that they are off"
  return { nodes, failure: { code: 'host-unreachable', what, where: unknown, now, next } }
}

/** A node in `without` is expected to be missing. */
export function judgeStartup(followed: readonly FollowedNode[], without: readonly string[]): PowerResult {
  const nodes = followed.map(({ node, progress: { phase, problems }, isReachable }): NodePowerResult => {
    const notes = Object.entries(problems).flatMap(([key, text]) =>
      without.includes(key.replace(/^node /, '')) ? [] : [text],
    )
    return {
      node,
      state: !isReachable ? 'unknown' : phase === null && notes.length === 0 ? 'started' : 'unfinished',
      notes,
    }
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
