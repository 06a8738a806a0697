/** Formats the hosts' pending updates, or the result of applying them, for a terminal. */
import { formatExternalGroupCounts } from '../rollout-rows.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { PastWindow } from '../../procedures/upkeep/maintenance-window.ts'
import type { PackageUpdate } from '../../procedures/upkeep/pending-updates.ts'
import type { HostUpdatePlan } from '../../procedures/upkeep/plan-updates.ts'
import type { RollingUpdateOutcome } from '../../procedures/upkeep/rolling-update.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { addDurations } from '../../rollout/typical-times.ts'
import { alignPairs } from '../lists.ts'
import { formatDurationEstimate } from './duration-text.ts'

export function formatHostUpdateRunOutcome(outcome: RollingUpdateOutcome): string {
  const { hosts, failure, missedWindow, stoppedGuests = {} } = outcome
  const rows: [string, string][] = []
  const firstHostByPackages = new Map<string, string>()
  for (const update of hosts) {
    const packages = formatPackageUpdates(update)
    const sameAsHost = packages.length > 1 ? firstHostByPackages.get(packages.join('\n')) : undefined
    firstHostByPackages.set(packages.join('\n'), sameAsHost ?? update.host)
    const listed = sameAsHost === undefined ? packages : [`the same packages as ${sameAsHost}`]
    rows.push([update.host, summarizeHostPackageUpdate(update)])
    for (const line of [...listed, ...formatHostUpdateNotes(update)]) rows.push(['', `  ${line}`])
  }
  for (const [name, { node }] of Object.entries(stoppedGuests))
    rows.push([name, `stopped on ${node}, so it is not updated and counts as down`])
  const lines = alignPairs(rows)
  if (missedWindow !== undefined)
    lines.push(`no update ran in the last maintenance window (${formatPastWindow(missedWindow)})`)
  const due = hosts.filter(({ state }) => state === 'pending' || state === 'unfinished')
  const totalTime = formatDurationEstimate(addDurations(due))
  if (due.length > 0 && failure === null)
    lines.push(`add --apply to update ${pluralize(due.length, 'host')} in this order, which takes ${totalTime}`)
  return [...lines, ''].map(sanitizeForDisplay).join('\n')
}

export function formatPastWindow({ start, end }: PastWindow): string {
  return `${start.slice(0, 10)} ${start.slice(11, 16)}-${end.slice(11, 16)} UTC`
}

export function summarizeHostPackageUpdate({ state, packages, seconds, held = [] }: HostUpdatePlan): string {
  const security = pluralize(packages.filter((update) => update.security).length, 'security update')
  let text = state.replaceAll('-', ' ')
  if (held.length > 0 && ['up-to-date', 'updated'].includes(state))
    text += `, except for ${pluralize(held.length, 'package')}`
  if (packages.length > 0) text += ` · ${pluralize(packages.length, 'package')}, ${security}`
  if (state === 'pending') text += ` · ${formatDurationEstimate({ seconds })}`
  return text
}

export function formatPackageUpdates({ packages, removed, held = [] }: HostUpdatePlan): readonly string[] {
  const describe = ({ name, from, to, security }: PackageUpdate) =>
    `${name} ${from ?? 'new'} → ${to}${security ? ' (security)' : ''}`
  const lines = [...packages.map(describe), ...removed.map((name) => `removes ${name}`)]
  for (const update of held)
    lines.push(`${describe(update)} is ${update.reason === 'held' ? 'held by apt-mark' : 'kept back by apt'}`)
  return lines
}

export function formatHostUpdateNotes(update: HostUpdatePlan): readonly string[] {
  const { state, restart, groups, notes, keptConfigs = [], failedKernel } = update
  const reducedGroups = state === 'pending' ? groups.filter(({ before, during }) => during < before) : []
  const interruptions = reducedGroups.flatMap((count) => {
    const { group, before, during, needs, external } = count
    if (external !== undefined) return formatExternalGroupCounts([count])
    return needs === 0 ? group : `${group} ${before} → ${during}, needs ${needs}`
  })
  const lines = restart.length === 0 ? [] : [`needs a reboot: ${restart.join('; ')}`]
  if (interruptions.length > 0) lines.push(`interrupts ${interruptions.join(' · ')}`)
  if (failedKernel !== undefined)
    lines.push(`kernel ${failedKernel} failed to boot; use --retry-kernel to try it again`)
  for (const path of keptConfigs)
    lines.push(`dpkg kept ${path.replace(/\.\w+-dist$/, '')}; the package's new version is ${path}`)
  return [...lines, ...notes]
}
