/** What failures cost the lab, for a terminal. */
import type { Problem } from '../../definition/problem.ts'
import type { Aftermath } from '../../analysis/aftermath.ts'
import { failureName } from '../../analysis/failure-case.ts'
import type { Fixes } from '../../analysis/fixes.ts'
import { comesBack, type Remainder } from '../../analysis/remainder.ts'
import { mostInPairs } from '../../analysis/two-nodes.ts'
import { grouped } from '../../rollout/grouped.ts'
import { textTable } from './text-table.ts'
import { plural } from '../../plural.ts'

const outcomes = { outage: 'OUTAGE', pause: 'minutes', 'no-margin': 'no margin', fine: 'fine' } as const

const marginWords = 'no margin: everything goes on, but one more failure may stop it'

/**
 * A table, the worst first; failures that come to the same share a row. Then where it can be fixed. `fixes`: each on its line;
 * `strays`: why guests of a dead node are not started elsewhere, or perhaps not; `lines`: why a broken line costs a node the quorum.
 */
export function failuresText(
  all: readonly Aftermath[],
  { fixes, strays, lines: broken }: Fixes,
  columns: number,
): string {
  const { same, pairsLeftOut } = told(all)
  const rows = listRows(same.flat())
  return [
    textTable(['', 'fails', 'left', 'moves'], rows, columns),
    ...(all.some(({ outcome }) => outcome === 'no-margin') ? [`${marginWords}\n`] : []),
    ...deathsText(all),
    ...(pairsLeftOut === null ? [] : [`${pairsLeftOut}\n`]),
    ...(strays.length === 0 ? [] : [`guests that may not start on another node:\n${lines(strays)}\n`]),
    ...(broken.length === 0 ? [] : [`when the line between two nodes breaks:\n${lines(broken)}\n`]),
    `${points(fixes)}\n`,
  ].join('\n')
}

/** Up to this many failures, guests or fixes are listed one by one. */
const maxListed = 6

function isOwnGroup({ group }: Remainder): boolean {
  return group.startsWith('guest@')
}

/** Many failures that differ only in names share a row, which shows the first of them. */
function listRows(all: readonly Aftermath[]): readonly (readonly (readonly string[])[])[] {
  const shapeOf = ({ kind, outcome, groups }: Aftermath) =>
    JSON.stringify([kind, outcome, groups.filter((group) => !isOwnGroup(group) && group.margin <= 0)])
  const shapes = grouped(all, shapeOf)
  const keyOf = (one: Aftermath) =>
    (shapes.get(shapeOf(one))?.length ?? 0) > maxListed
      ? shapeOf(one)
      : JSON.stringify([one.outcome, one.groups, movesIn(one)])
  return [...grouped(all, keyOf).values()].map((failures) => {
    const [first] = failures as [Aftermath]
    const [own, others] = [first.groups.filter(isOwnGroup), first.groups.filter((group) => !isOwnGroup(group))]
    const left =
      own.length > maxListed ? [...others.map(groupLine), `${own.length} guests`] : first.groups.map(groupLine)
    const more = failures.length > maxListed ? [`and ${failures.length - 1} more like it`] : []
    return [
      [outcomes[first.outcome]],
      [...failures.slice(0, more.length === 0 ? maxListed : 1).map(failureName), ...more],
      left.length > 0 ? left : [first.outcome === 'outage' ? 'nothing' : 'nothing stops working'],
      abbreviate(movesIn(first)),
    ]
  })
}

function abbreviate(texts: readonly string[]): readonly string[] {
  return texts.length > maxListed
    ? [...texts.slice(0, maxListed - 1), `and ${texts.length - maxListed + 1} more`]
    : texts
}

/** HA fences a node and starts its guests elsewhere within 121 to 181 s (the simulator of pve-ha-manager 5.2.0). */
const deathCosts: Readonly<Record<Aftermath['outcome'], string>> = {
  outage: 'an outage until it is back',
  pause: '3 min, until its guests start elsewhere',
  'no-margin': '0 min of waiting for a guest, as others take its work over',
  fine: '0 min of waiting for a guest, as others take its work over',
}

function deathsText(all: readonly Aftermath[]): readonly string[] {
  const costs = grouped(
    all.filter(({ kind }) => kind === 'node'),
    ({ outcome, restarts }) => {
      const lost = Math.max(0, ...restarts.map(({ lossMinutes = 0 }) => lossMinutes))
      const cost = deathCosts[outcome !== 'outage' && restarts.some(({ runs }) => runs === 'yes') ? 'pause' : outcome]
      return lost === 0 ? cost : `${cost}, and up to ${lost} min of data`
    },
  )
  const said = [...costs].map(
    ([cost, deaths]) =>
      `the death of ${deaths
        .flatMap(({ hosts }) => hosts)
        .toSorted()
        .join(' or ')} costs ${cost}\n`,
  )
  return said.length === 0 ? [] : [said.join('')]
}

/** Those worth a reader's time, with all that come to the same together; `pairsLeftOut`: which pairs of nodes are not among them, in words; null where all are. */
export function told<Failure extends Aftermath>(all: readonly Failure[]) {
  const shown = all.filter(({ kind, outcome }) => kind !== 'two-nodes' || outcome === 'outage')
  const same = grouped(shown, (one) => JSON.stringify([one.outcome, one.groups, movesIn(one)]))
  return { same: [...same.values()], pairsLeftOut: leftOut(all, all.length - shown.length) }
}

function leftOut(all: readonly Aftermath[], harmless: number): string | null {
  if (all.filter(({ kind }) => kind === 'node').length > mostInPairs) {
    return `of more than ${mostInPairs} nodes, two at once are looked at only where they can bring down together what neither does alone`
  }
  return harmless === 0 ? null : `${plural(harmless, 'more pair')} of nodes can fail together without an outage`
}

/** What goes on elsewhere, and what is reset: "10.0.1.1 to pve2". */
export function movesIn({ kind, hosts, moves, restarts, resets }: Aftermath): readonly string[] {
  if (kind === 'line') return resets.length === 0 ? [] : [`${hosts.join(' or ')} is reset`]
  const guests = restarts.map(({ guest, to, runs, lossMinutes }) => {
    if (runs === 'no') return `${guest} stays down`
    const loss = lossMinutes === undefined ? '' : `, without the last ${lossMinutes} min at most`
    return `${guest} to ${to}${runs === 'yes' ? ` in 3 min${loss}` : ', if it can'}`
  })
  return [
    ...new Set(moves.map(({ address, to }) => `${address} to ${to}`)),
    ...guests,
    ...resets.map((name) => `${name} is reset`),
  ]
}

/** What is left of a group once it has lost what it loses, in words: "2 of 3 votes, needs 2". */
export function leftWords(remainder: Remainder): string {
  const { kind, before, left, needs } = remainder
  const rest = `${left} of ${before}${kind === 'quorum' ? ' votes' : ''}, needs ${needs}`
  return comesBack(remainder) ? `${rest}; ${remainder.later} in minutes` : rest
}

function groupLine(remainder: Remainder): string {
  const isLost = remainder.margin < 0 && !comesBack(remainder)
  return `${remainder.group}: ${leftWords(remainder)}${isLost ? ': below minimum' : ''}`
}

function points(fixes: readonly Problem[]): string {
  if (fixes.length === 0) return 'no single point of failure: any one thing may fail, and everything goes on'
  return `${plural(fixes.length, 'single point')} of failure:\n${lines(fixes)}`
}

/** Of many with the same help, the first few. */
function lines(fixes: readonly Problem[]): string {
  const counts = grouped(fixes, ({ help }) => help)
  return fixes
    .flatMap((fix) => {
      const same = counts.get(fix.help) ?? []
      if (same.length > maxListed && same[0] !== fix) return []
      const more = same.length > maxListed ? ` (and ${same.length - 1} more like it: --json has all)` : ''
      return [`  ${fix.file}:${fix.line}  ${fix.message}${more}\n    help: ${fix.help}`]
    })
    .join('\n')
}
