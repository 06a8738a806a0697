/** What is pending on the hosts, or what came of it, for a terminal. */
import { harmless } from '../../definition/shown.ts'
import type { Update } from '../../deployment/upkeep/pending.ts'
import type { Turn } from '../../deployment/upkeep/plan.ts'
import type { UpkeepOutcome } from '../../deployment/upkeep/upkeep.ts'
import { plural } from '../../plural.ts'

export function upkeepText({ hosts, failure }: UpkeepOutcome): string {
  const width = Math.max(0, ...hosts.map(({ host }) => host.length))
  const shown = new Map<string, string>()
  const lines = hosts.flatMap((turn) => {
    const packages = packageLines(turn)
    const same = packages.length > 1 ? shown.get(packages.join('\n')) : undefined
    shown.set(packages.join('\n'), same ?? turn.host)
    const details = [...(same === undefined ? packages : [`the same packages as ${same}`]), ...remarksOn(turn)]
    return [`${turn.host.padEnd(width)}  ${headOf(turn)}`, ...details.map((line) => `${' '.repeat(width)}    ${line}`)]
  })
  const due = hosts.filter(({ state }) => state === 'pending' || state === 'unfinished')
  const all = minutes(due.reduce((sum, { seconds }) => sum + seconds, 0))
  const end =
    due.length === 0 || failure !== null
      ? []
      : [`--apply updates ${plural(due.length, 'host')} in this order, in ${all}`]
  return [...lines, ...end, ''].map(harmless).join('\n')
}

export function headOf({ state, packages, seconds, held = [] }: Turn): string {
  const security = packages.filter((each) => each.security).length
  const count = packages.length === 0 ? [] : [`${plural(packages.length, 'package')}, ${security} for security`]
  const except =
    held.length === 0 || !['up-to-date', 'updated'].includes(state)
      ? ''
      : `, except for ${plural(held.length, 'package')}`
  return [`${state.replaceAll('-', ' ')}${except}`, ...count, ...(state === 'pending' ? [minutes(seconds)] : [])].join(
    ' · ',
  )
}

export function packageLines({ packages, removed, held = [] }: Turn): readonly string[] {
  const describe = ({ name, from, to, security }: Update) =>
    `${name} ${from ?? 'new'} → ${to}${security ? ' (security)' : ''}`
  return [
    ...packages.map(describe),
    ...removed.map((name) => `${name} is removed`),
    ...held.map(
      (update) => `${describe(update)} is ${update.reason === 'held' ? 'held by apt-mark' : 'kept back by apt'}`,
    ),
  ]
}

export function remarksOn({ state, restart, groups, notes, keptConfigs = [], failedKernel }: Turn): readonly string[] {
  const thinned = state === 'pending' ? groups.filter(({ before, during }) => during < before) : []
  const away = thinned.map(({ group, before, during, needs }) =>
    needs === 0 ? group : `${group} ${before} → ${during}, needs ${needs}`,
  )
  return [
    ...(restart.length === 0 ? [] : [`needs a restart: ${restart.join('; ')}`]),
    ...(away.length === 0 ? [] : [`interrupts ${away.join(' · ')}`]),
    ...(failedKernel === undefined ? [] : [`the kernel ${failedKernel} did not boot: --retry-kernel tries it again`]),
    ...keptConfigs.map((path) => `dpkg kept ${path.replace(/\.\w+-dist$/, '')}; the package's new version is ${path}`),
    ...notes,
  ]
}

function minutes(seconds: number): string {
  return `about ${Math.ceil(seconds / 60)} min`
}
