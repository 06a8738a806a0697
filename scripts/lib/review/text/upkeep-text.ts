/** Formats the hosts' pending updates, or the result of applying them, for a terminal. */
import { formatExternalGroupCounts } from '../step-numbers.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { PackageUpdate } from '../../procedures/upkeep/pending-updates.ts'
import type { HostUpdatePlan } from '../../procedures/upkeep/plan-updates.ts'
import type { RollingUpdateOutcome } from '../../procedures/upkeep/rolling-update.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { addDurations } from '../../rollout/typical-times.ts'
import { formatDurationEstimate } from './duration-text.ts'

export function formatHostUpdateRunOutcome({ hosts, failure, stoppedGuests = {} }: RollingUpdateOutcome): string {
  const width = Math.max(
    0,
    ...[...hosts.map(({ host }) => host), ...Object.keys(stoppedGuests)].map(({ length }) => length),
  )
  const stopped = Object.entries(stoppedGuests).map(
    ([name, { node }]) => `${name.padEnd(width)}  stopped on ${node}, so it is not updated and counts as down`,
  )
  const firstHostByPackages = new Map<string, string>()
  const lines = hosts.flatMap((update) => {
    const packages = formatPackageUpdates(update)
    const sameAsHost = packages.length > 1 ? firstHostByPackages.get(packages.join('\n')) : undefined
    firstHostByPackages.set(packages.join('\n'), sameAsHost ?? update.host)
    const details = [
      ...(sameAsHost === undefined ? packages : [`the same packages as ${sameAsHost}`]),
      ...formatHostUpdateNotes(update),
    ]
    return [
      `${update.host.padEnd(width)}  ${summarizeHostPackageUpdate(update)}`,
      ...details.map((line) => `${' '.repeat(width)}    ${line}`),
    ]
  })
  const due = hosts.filter(({ state }) => state === 'pending' || state === 'unfinished')
  const totalTime = formatDurationEstimate(addDurations(due))
  const end =
    due.length === 0 || failure !== null
      ? []
      : [`add --apply to update ${pluralize(due.length, 'host')} in this order, which takes ${totalTime}`]
  return [...lines, ...stopped, ...end, ''].map(sanitizeForDisplay).join('\n')
}

export function summarizeHostPackageUpdate({ state, packages, seconds, held = [] }: HostUpdatePlan): string {
  const security = packages.filter((update) => update.security).length
  const count =
    packages.length === 0 ? [] : [`${pluralize(packages.length, 'package')}, ${pluralize(security, 'security update')}`]
  const except =
    held.length === 0 || !['up-to-date', 'updated'].includes(state)
      ? ''
      : `, except for ${pluralize(held.length, 'package')}`
  return [
    `${state.replaceAll('-', ' ')}${except}`,
    ...count,
    ...(state === 'pending' ? [formatDurationEstimate({ seconds })] : []),
  ].join(' · ')
}

export function formatPackageUpdates({ packages, removed, held = [] }: HostUpdatePlan): readonly string[] {
  const describe = ({ name, from, to, security }: PackageUpdate) =>
    `${name} ${from ?? 'new'} → ${to}${security ? ' (security)' : ''}`
  return [
    ...packages.map(describe),
    ...removed.map((name) => `removes ${name}`),
    ...held.map(
      (update) => `${describe(update)} is ${update.reason === 'held' ? 'held by apt-mark' : 'kept back by apt'}`,
    ),
  ]
}

export function formatHostUpdateNotes({
  state,
  restart,
  groups,
  notes,
  keptConfigs = [],
  failedKernel,
}: HostUpdatePlan): readonly string[] {
  const reducedGroups = state === 'pending' ? groups.filter(({ before, during }) => during < before) : []
  const interruptions = reducedGroups.flatMap((count) => {
    const { group, before, during, needs, external } = count
    if (external !== undefined) return formatExternalGroupCounts([count])
    return needs === 0 ? group : `${group} ${before} → ${during}, needs ${needs}`
  })
  return [
    ...(restart.length === 0 ? [] : [`needs a reboot: ${restart.join('; ')}`]),
    ...(interruptions.length === 0 ? [] : [`interrupts ${interruptions.join(' · ')}`]),
    ...(failedKernel === undefined
      ? []
      : [`kernel ${failedKernel} failed to boot; use --retry-kernel to try it again`]),
    ...keptConfigs.map((path) => `dpkg kept ${path.replace(/\.\w+-dist$/, '')}; the package's new version is ${path}`),
    ...notes,
  ]
}
