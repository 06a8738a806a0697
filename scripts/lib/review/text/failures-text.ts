/** Formats the failure analysis for a terminal. */
import { joinWithOr, pluralize } from '../../../../renderers/shared/words.ts'
import type { Problem } from '../../definition/problem.ts'
import { failureScenarioDisplayName, maxNodesForAllPairs } from '../../analysis/failure-scenario.ts'
import type { FaultToleranceSuggestions, FailureImpact } from '../../analysis/analyze-failures.ts'
import { recoversAfterFailover, type GroupCapacity } from '../../analysis/group-capacity.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { limitList } from '../lists.ts'
import { formatTextTable, type TextTableRow } from './text-table.ts'

const outcomeLabels = { outage: 'OUTAGE', pause: 'short outage', 'no-margin': 'no margin', fine: 'fine' } as const

const heads = ['result', 'what fails', 'still available', 'failover']

const noMarginLegend = 'no margin: everything keeps running, but one more failure may cause an outage'

/**
 * Returns what the failure of each node costs, and a table of failures, worst first, followed by the fixes with their source lines. Failures with the same
 * impact share a row. The text also explains why a failed node's guests may not start elsewhere, and why a broken link
 * costs a node its quorum.
 */
export function formatFailureAnalysis(
  all: readonly FailureImpact[],
  { fixes, failoverProblems, linkProblems }: FaultToleranceSuggestions,
  columns: number,
  wrapColumns?: number,
): string {
  const { same, pairsLeftOut } = groupNotableFailuresByImpact(all)
  const rows = failureRows(same.flat())
  const table = wrapColumns === undefined ? formatTextTable(heads, rows, columns) : formatTableOrList(rows, wrapColumns)
  const blocks = [...formatNodeFailureCosts(all), table]
  if (all.some(({ outcome }) => outcome === 'no-margin')) blocks.push(`${noMarginLegend}\n`)
  if (pairsLeftOut !== null) blocks.push(`${pairsLeftOut}\n`)
  blocks.push(...formatStorageChains(all))
  if (failoverProblems.length > 0)
    blocks.push(formatFixes('guests that may fail to start on another node', failoverProblems))
  if (linkProblems.length > 0) blocks.push(formatFixes('if the link between two nodes fails', linkProblems))
  if (fixes.length > 0) blocks.push(formatFixes(`${pluralize(fixes.length, 'single point')} of failure`, fixes))
  else blocks.push('no single point of failure\n')
  return blocks.join('\n')
}

/** One line for each storage, starting at the host that everything else depends on. */
function formatStorageChains(all: readonly FailureImpact[]): readonly string[] {
  const links = all.flatMap(({ dependants = [] }) => dependants)
  const servers = new Map(links.map(({ guest, server }) => [guest, server]))
  const lines = [...Map.groupBy(links, ({ storage }) => storage)].map(([storage, same]) => {
    const chain = new Set([same[0]!.server])
    for (const host of chain) chain.add(servers.get(host) ?? host)
    const guests = abbreviate(unique(same.map(({ guest }) => guest)).toSorted()).join(', ')
    return { depth: chain.size, text: `  ${[...chain].toReversed().join(' → ')} → ${guests} (storage "${storage}")\n` }
  })
  const texts = lines.toSorted((a, b) => a.depth - b.depth).map(({ text }) => text)
  return texts.length === 0 ? [] : [`guests that stop with the server of their storage:\n${texts.join('')}`]
}

function formatTableOrList(rows: readonly TextTableRow[], columns: number): string {
  const table = formatTextTable(heads, rows, Infinity)
  if (table.split('\n').every((line) => line.length <= columns)) return table
  return rows
    .flatMap(([result = [], failed = [], left = [], failovers = []]) => [
      `${result.join()}: ${failed.join('; ')}\n`,
      ...[...left, ...failovers].map((line) => `  - ${line}\n`),
    ])
    .join('')
}

/** Up to this many failures, guests or fixes are listed individually. */
const maxListed = 6

function isGuestGroup({ group }: GroupCapacity): boolean {
  return group.startsWith('guest@')
}

/** If many failures differ only in names, they share a row that shows the first one. */
function failureRows(all: readonly FailureImpact[]): readonly TextTableRow[] {
  const shapeKey = ({ kind, outcome, isUncertain, groups }: FailureImpact) =>
    JSON.stringify([kind, outcome, isUncertain, groups.filter((group) => !isGuestGroup(group) && group.margin <= 0)])
  const shapes = Map.groupBy(all, shapeKey)
  const rowKey = (failure: FailureImpact) =>
    (shapes.get(shapeKey(failure))?.length ?? 0) > maxListed ? shapeKey(failure) : impactKey(failure)
  return [...Map.groupBy(all, rowKey).values()].map((failures) => {
    const [first] = failures as [FailureImpact]
    const guests = first.groups.filter(isGuestGroup).length
    const left = first.groups
      .filter((group) => guests <= maxListed || !isGuestGroup(group))
      .map((capacity) => `${capacity.group}: ${formatGroupCapacityAfterFailure(capacity)}`)
    if (guests > maxListed) left.push(`${guests} guests`)
    const more = failures.length > maxListed ? [`and ${failures.length - 1} similar`] : []
    return [
      [first.isUncertain === true ? 'unknown' : outcomeLabels[first.outcome]],
      [...failures.slice(0, more.length === 0 ? maxListed : 1).map(failureScenarioDisplayName), ...more],
      left.length > 0 ? left : [first.outcome === 'outage' ? 'nothing' : 'nothing stops working'],
      abbreviate(describeFailovers(first)),
    ]
  })
}

function abbreviate(texts: readonly string[]): readonly string[] {
  return texts.length > maxListed ? limitList(texts, maxListed - 1) : texts
}

/** HA fences a node and starts its guests elsewhere within 121 to 181 s (the simulator of pve-ha-manager 5.2.0). */
const nodeFailureCosts: Readonly<Record<FailureImpact['outcome'], string>> = {
  outage: 'there is an outage until the node is back',
  pause: 'its HA guests are down for 3 min, until they restart on another node',
  'no-margin': 'other hosts take over without waiting for a guest to restart',
  fine: 'other hosts take over without waiting for a guest to restart',
}

function formatNodeFailureCosts(all: readonly FailureImpact[]): readonly string[] {
  const nodeFailures = all.filter(({ kind }) => kind === 'node')
  let text = ''
  for (const [cost, failures] of Map.groupBy(nodeFailures, describeCost))
    text += `If ${joinWithOr(failures.flatMap(({ hosts }) => hosts).toSorted())} fails, ${cost}.\n`
  return text === '' ? [] : [text]
}

function describeCost({ outcome, isUncertain, restarts }: FailureImpact): string {
  if (isUncertain === true) return 'HA restarts its guests, but it is unknown whether another node can run them'
  const lost = Math.max(0, ...restarts.map(({ lossMinutes = 0 }) => lossMinutes))
  const cost = nodeFailureCosts[outcome !== 'outage' && restarts.some(({ runs }) => runs === 'yes') ? 'pause' : outcome]
  return lost === 0 ? cost : `${cost}, and up to ${lost} min of data is lost`
}

/**
 * Groups failures by impact, and omits node pairs that cause no outage. `pairsLeftOut` describes the omitted pairs, or
 * is null if there are none.
 */
export function groupNotableFailuresByImpact(all: readonly FailureImpact[]) {
  const shown = all.filter(({ kind, outcome }) => kind !== 'two-nodes' || outcome === 'outage')
  const same = [...Map.groupBy(shown, impactKey).values()]
  return { same, pairsLeftOut: describeOmittedPairs(all, all.length - shown.length) }
}

function impactKey(failure: FailureImpact): string {
  return JSON.stringify([failure.outcome, failure.groups, describeFailovers(failure)])
}

function describeOmittedPairs(all: readonly FailureImpact[], harmlessPairs: number): string | null {
  if (all.filter(({ kind }) => kind === 'node').length > maxNodesForAllPairs) {
    return `with more than ${maxNodesForAllPairs} nodes, a pair of nodes is analysed only if losing both could cause an outage that losing one does not`
  }
  return harmlessPairs === 0
    ? null
    : `${pluralize(harmlessPairs, 'other pair')} of nodes can fail together without an outage`
}

/** Lists what fails over and what is reset, for example "10.0.1.1 to pve2". */
export function describeFailovers({ kind, hosts, moves, restarts, resets }: FailureImpact): readonly string[] {
  if (kind === 'line') return resets.length === 0 ? [] : [`${hosts.join(' or ')} is fenced`]
  const guests = restarts.map(({ guest, to, runs, lossMinutes }) => {
    if (runs === 'no') return `${guest} stays down`
    const loss = lossMinutes === undefined ? '' : `, losing up to ${lossMinutes} min of data`
    return `${guest} to ${to}${runs === 'yes' ? ` in 3 min${loss}` : ', but it may not start'}`
  })
  return [
    ...new Set(moves.map(({ address, to }) => `${address} to ${to}`)),
    ...guests,
    ...resets.map((name) => `${name} is fenced`),
  ]
}

/** Describes what remains of a group after the failure, for example "2 of 3 votes, needs 2". */
export function formatGroupCapacityAfterFailure(remainder: GroupCapacity): string {
  const { kind, before, left, needs } = remainder
  const rest = `${left} of ${before}${kind === 'quorum' ? ' votes' : ''}, needs ${needs}`
  return recoversAfterFailover(remainder) ? `${rest}; ${remainder.later} after failover` : rest
}

/** Fixes with the same help text share it. If there are many, only the first is shown. */
function formatFixes(title: string, fixes: readonly Problem[]): string {
  let text = `${title}:\n`
  for (const [help, same] of Map.groupBy(fixes, (fix) => fix.help)) {
    const more = same.length > maxListed ? ` (and ${same.length - 1} similar; see --json)` : ''
    const shown = more === '' ? same : same.slice(0, 1)
    for (const { file, line, message } of shown) text += `  ${file}:${line}  ${message}${more}\n`
    text += `    help: ${help}\n`
  }
  return text
}
