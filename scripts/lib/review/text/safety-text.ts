/** Explains for a terminal why a rollout is safe and has this order, what it risks, or why it is refused. */
import { formatStepNumberRanges, formatStepNumbersAsProse } from '../step-numbers.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { GroupFailureMargin, Step, SshAccessChange, PlanRefusal } from '../../rollout/rollout.ts'
import { formatHostList, isClusterQuorum } from '../rollout-rows.ts'
import { listIrreversibleChanges } from '../../rollout/steps/rollback.ts'
import { formatSshEndpoints } from '../../bundle/ssh-route.ts'
import { acceptAllOutagesHint } from '../../rollout/refusals.ts'
import { abbreviateNames, limitList } from '../lists.ts'
import { noPaint, type Paint } from './paint.ts'
import { simplifyIrreversibleChanges } from './failure-wording.ts'
import { parseGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'

/** For each list. */
const maxLines = 12

export function formatSafety(steps: readonly Step[], paint: Paint): string {
  const margins = steps.flatMap((step) => step.groups.map((margin) => ({ id: step.id, ...margin })))
  const lines: string[] = []
  for (const { id, group, before, during, needs } of margins.filter(({ margin }) => margin < 0)) {
    const outage = `step ${id} reduces ${group} from ${before} to ${during} (needs ${needs})`
    lines.push(paint('red', `NOT safe (outage accepted): ${outage}.`))
  }
  const warning = paint('yellow', formatZeroMarginWarning(margins))
  if (lines.length === 0) lines.push(`${paint('green', 'safe')}: no group falls below its minimum.${warning}`)
  const reasons = listOrderReasons(steps).map((reason) => `${reason}.`)
  lines.push(...limitList(reasons, maxLines, (more) => `… and ${more} more reasons (see --json)`))
  lines.push(...describeRolloutSshAccessChanges(steps))
  for (const line of describeIrreversibleSteps(steps)) lines.push(paint('yellow', line))
  return lines.join('\n')
}

/**
 * A step's reasons also announce reboots, lost addresses and files that stay. They are plain text within the digest, so
 * those that only explain the order are recognized by their words, and any other is kept.
 */
const orderReasonPatterns = [
  / changed last(?: in the group)?, because /,
  / is changed after less critical services, /,
  / is shared by all its hosts, /,
  /^the \S+ change goes to .* first; /,
]

export function omitOrderReasons(step: Step): Step {
  const because = step.because.filter((reason) => !orderReasonPatterns.some((pattern) => pattern.test(reason)))
  return { ...step, because }
}

/** Reasons that differ only in the host, guest or part that they start with are listed once. */
function listOrderReasons(steps: readonly Step[]): readonly string[] {
  const names = new Set(
    steps.flatMap(({ part, writes }) => [part, parseGuestPartId(part), ...writes.map(({ host }) => host)]),
  )
  const findSubject = (reason: string) => reason.replace(/^the /, '').split(' ')[0] ?? ''
  const all = unique(steps.flatMap((step) => step.because))
  const jumpHosts = all.flatMap(
    (reason) => /^(.*) are changed last, because quorate/.exec(reason)?.[1]?.split(', ') ?? [],
  )
  const groups = Map.groupBy(
    all.filter((reason) => !jumpHosts.some((host) => reason.startsWith(`${host} is changed last, because quorate`))),
    (reason) =>
      names.has(findSubject(reason)) ? reason.replace(findSubject(reason), '').replace(/ reboot \d+/, '') : reason,
  )
  return [...groups.values()].map(([first = '', ...others]) =>
    others.length === 0 ? first : `${first}. The same applies to ${abbreviateNames(others.map(findSubject))}`,
  )
}

/** Warns about steps during which one more failure would take a group below its minimum. */
function formatZeroMarginWarning(margins: readonly (GroupFailureMargin & { readonly id: number })[]): string {
  const tight = margins.filter(({ margin }) => margin === 0)
  const quorums = tight.filter(isClusterQuorum)
  const pools = tight.filter((each) => each.external !== undefined || (each.kind === 'pool' && !isRollingPool(each)))
  const names = unique(pools.map(({ group }) => group)).toSorted()
  let text = ''
  if (quorums.length > 0) text += ` During ${nameSteps(quorums)}, the cluster loses quorum if one more vote is lost.`
  if (pools.length > 0)
    text += `\nDuring ${nameSteps(pools)}, these groups fall below their minimum if one more member fails: ${names.join(', ')}.`
  return text
}

function nameSteps(entries: readonly { readonly id: number }[]): string {
  return formatStepNumbersAsProse(entries.map(({ id }) => id))
}

/**
 * Whether the group exists only so that its members are changed one at a time. Such a group never tolerates a further
 * failure, so a warning would be noise.
 */
function isRollingPool({ before, needs }: GroupFailureMargin): boolean {
  return needs === 0 || (before > 2 && needs === before - 1)
}

const guestPattern = / of guest (\d+)(?=,|$)/

function describeIrreversibleSteps(steps: readonly Step[]): readonly string[] {
  const all = steps.flatMap((step) => listIrreversibleChanges([step]).map((what) => ({ id: step.id, what })))
  const lines = [...Map.groupBy(all, ({ what }) => what.replace(guestPattern, '')).values()].map((entries) => {
    const { what } = entries[0]!
    const vmids = unique(entries.map((entry) => Number(guestPattern.exec(entry.what)?.[1]))).toSorted((a, b) => a - b)
    const text = vmids.length === 1 ? what : what.replace(guestPattern, ` of guests ${formatStepNumberRanges(vmids)}`)
    const simple = simplifyIrreversibleChanges(text)
    return `A rollback of ${nameSteps(entries)} ${simple === text ? 'cannot' : 'does not'} undo ${sanitizeForDisplay(simple)}.`
  })
  return limitList(lines, maxLines, (more) => `… and ${more} more that cannot be undone (see --json)`)
}

/** If more than this many hosts keep their SSH endpoints, one line summarizes them. */
const maxUnchangedHosts = 4

/** One line per host, saying how its SSH access changes. Empty if no step affects SSH access. */
function describeRolloutSshAccessChanges(steps: readonly Step[]): readonly string[] {
  const all = steps.flatMap(({ id, ways }) => ways.map((access) => ({ ...access, id })))
  if (all.length === 0) return []
  const unchanged = new Set(all.map(({ host }) => host))
  for (const { host, opens, closes } of all) if (opens.length > 0 || closes.length > 0) unchanged.delete(host)
  const describe = (access: SshAccessChange) =>
    unchanged.size > maxUnchangedHosts && unchanged.has(access.host)
      ? `${unchanged.size} hosts, at their current addresses`
      : describeAccess(access)
  const lines = [...Map.groupBy(all, describe)].map(([text, same]) => `  ${nameSteps(same)}: ${text}`)
  const headline = "these steps affect quorate's SSH access, so each is confirmed over a new connection:"
  return [headline, ...limitList(lines, maxLines, (more) => `  … and ${more} more (see --json)`)]
}

function describeAccess({ host, keeps, opens, closes, carriers }: SshAccessChange): string {
  const carrierNames = carriers.map(({ net, interface: name }) => (name === null ? net : `${name} (${net})`))
  const swaps = keeps.length === 0
  let text = `${host} at ${formatSshEndpoints(swaps ? closes : keeps)}`
  if (carrierNames.length > 0) text += ` over ${carrierNames.join(', ')}`
  if (opens.length > 0) text += `; afterwards ${swaps ? 'only' : 'also'} at ${formatSshEndpoints(opens)}`
  if (closes.length > 0 && !swaps) text += `; no longer at ${formatSshEndpoints(closes)}`
  return sanitizeForDisplay(text)
}

/** A reason that applies to several hosts is shown once. Ends with a newline. */
export function formatRolloutRefusals(refusals: readonly PlanRefusal[], paint: Paint = noPaint): string {
  const groups = Map.groupBy(refusals, ({ service, part, group }) => JSON.stringify([service, part, group]))
  const blocks = [...groups.values()].map((group) => formatRefusalGroup(group, paint))
  const combinedHint = acceptAllOutagesHint(refusals)
  if (combinedHint !== null) blocks.push(`${sanitizeForDisplay(combinedHint)}\n`)
  return blocks.join('\n')
}

function formatRefusalGroup(refusals: readonly PlanRefusal[], paint: Paint): string {
  const { why, waysOut } = refusals[0]!
  const lines = [paint('red', `not safe: ${sanitizeForDisplay(why)}`)]
  const otherHosts = unique(refusals.map(({ host }) => host)).slice(1)
  if (otherHosts.length > 0) lines.push(`  the same applies to ${formatHostList(otherHosts)}, in any order`)
  const [remedy = 'none is known', ...otherRemedies] = waysOut.map(sanitizeForDisplay)
  lines.push(`  fix: ${remedy}`, ...otherRemedies.map((text) => `   or: ${text}`))
  return `${lines.join('\n')}\n`
}
