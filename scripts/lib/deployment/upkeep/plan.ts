/** Whose turn it is, in which order, what it interrupts, and who has to wait. Pure. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { groupsOf } from '../../bundle/groups-of.ts'
import { hostAway, inTurn, type HostAway } from '../../rollout/safety/host-away.ts'
import type { Condition } from './condition.ts'
import { bringsKernel, objectionsTo, oneByOne, type Pending, type Update } from './pending.ts'
import type { UpkeepRequest } from './request.ts'
import type { Surveyed } from './survey.ts'
import { isInWindow } from './window.ts'

export interface Turn extends Pending, HostAway {
  readonly host: string
  /** unknown: it was not asked. unfinished: its turn was begun. waiting, refused: `notes` say why. */
  readonly state: 'unknown' | 'up-to-date' | 'pending' | 'waiting' | 'refused' | 'unfinished' | 'updated'
  /** Why it needs a restart, as far as is known. */
  readonly restart: readonly string[]
  readonly notes: readonly string[]
  /** Configuration files that dpkg kept, by the path of the package's new version. Absent if there is none. */
  readonly keptConfigs?: readonly string[]
  /** A kernel that did not boot, and is still installed. */
  readonly failedKernel?: string
  /** About. */
  readonly seconds: number
}

const hourMs = 3_600_000

/** Guests before nodes, backups before masters, hosts of a program in its order, and what this run stands on last. */
export function orderOf({ target, own, programs }: UpkeepRequest, hosts: readonly string[]): readonly string[] {
  const rank = (host: string) => Number(target.hosts[host]?.kind === 'node') + 2 * Number(own.includes(host))
  let order = inTurn(hosts, groupsOf(target)).toSorted((a, b) => rank(a) - rank(b))
  for (const program of programs) {
    const theirs = program.hosts.filter((host) => hosts.includes(host))
    order = order.map((host) => (program.hosts.includes(host) ? theirs.shift()! : host))
  }
  return order
}

/** The turns of all, as they would be one after the other. `places`: by guest, its node. */
export function planOf(
  request: UpkeepRequest,
  found: readonly Surveyed[],
  places: PerHost<string>,
  now: number,
): readonly Turn[] {
  const all = [...found]
  return found.map((each, index) => {
    const turn = turnOf(request, each, all, places, now)
    if (turn.state !== 'pending') return turn
    const versions = Object.fromEntries(request.programs.map(({ name, version }) => [name, version]))
    all[index] = { ...each, versions, note: { ...each.note, round: each.note.kept ?? now, updated: now } }
    return turn
  })
}

export function turnOf(
  request: UpkeepRequest,
  mine: Surveyed,
  all: readonly Surveyed[],
  places: PerHost<string>,
  now: number,
): Turn {
  const { target, without, programs } = request
  const { host, removed, note } = mine
  const packages = [...mine.packages, ...programUpdates(request, mine)]
  const coming =
    bringsKernel(mine) && mine.pinOwner !== 'person'
      ? { newKernel: 'that comes', restart: ['a new kernel comes', ...mine.restart] }
      : {}
  const expected = { ...mine, ...coming }
  const { restart } = expected
  const { held, caveats, sourceError } = mine
  const hasFailed = note.badKernel !== undefined && !mine.isNewestRunning && mine.newKernel === null
  const more = { ...(held === undefined ? {} : { held }), ...(hasFailed ? { failedKernel: note.badKernel } : {}) }
  const idle = { host, packages, removed, ...more, restart, interrupts: [], groups: [], notes: caveats, seconds: 0 }
  if (sourceError !== undefined) return { ...idle, state: 'refused', notes: [sourceError.what] }
  if (packages.length + restart.length === 0 && note.turn === undefined)
    return { ...idle, state: caveats.length === 0 ? 'up-to-date' : 'waiting' }
  const groups = groupsOf(target)
  const away = hostAway(groups, places, without)(host)
  const postponed = restart.length === 0 ? null : whyNoRestart(request, host, expected)
  const soak = Math.max(
    0,
    ...groups.filter(({ id }) => away.groups.some(({ group }) => group === id)).map(({ soakSeconds }) => soakSeconds),
  )
  const boot = restart.length === 0 || postponed !== null ? 0 : target.hosts[host]?.kind === 'node' ? 300 : 30
  const turn = {
    ...idle,
    ...away,
    seconds: 20 + 3 * packages.length + (2 + oneByOne(mine, target.hosts[host]!).length) * soak + boot,
  }
  if (note.turn !== undefined) return { ...turn, state: 'unfinished' }
  const wait = whyWait(request, mine, all, now) ?? (packages.length === 0 ? postponed : null)
  if (wait !== null) return { ...turn, state: 'waiting', notes: [wait, ...caveats] }
  const refusals = [
    ...mine.refusals,
    ...objectionsTo(mine, target.hosts[host]!),
    ...otherVersions(request, mine, all),
    ...badKernels(mine, all),
    ...belowMinimum(request, away),
    ...programs
      .filter(({ name, hosts, version }) => hosts.includes(host) && mine.versions[name] !== version)
      .flatMap(
        ({ name, refusal }) =>
          refusal(host, Object.fromEntries(all.map((each) => [each.host, each.versions[name] ?? '']))) ?? [],
      ),
  ]
  if (refusals.length > 0) return { ...turn, state: 'refused', notes: refusals }
  const trial =
    expected.newKernel === null
      ? []
      : [mine.wayBack === null ? noWayBack : `the new kernel is tried for one start, by ${mine.wayBack}`]
  const pinned =
    bringsKernel(mine) && mine.pinOwner === 'person' ? ['it goes on booting the kernel that a person has pinned'] : []
  const notes = [...(postponed === null ? trial : [postponed]), ...pinned, ...mine.warnings, ...caveats]
  return { ...turn, state: 'pending', notes }
}

export function belowMinimum({ acceptOutage }: UpkeepRequest, { groups }: HostAway): readonly string[] {
  return groups
    .filter(({ group, during, needs }) => during < needs && !acceptOutage.includes(group))
    .map(
      ({ group, during, needs }) =>
        `${group} would be left with ${during}, and needs ${needs}: --accept-outage ${group} allows that`,
    )
}

const noWayBack = 'a power cycle would not bring the old kernel back'

/** Why a restart that it needs is left for later; null where it is done. */
export function whyNoRestart(
  request: UpkeepRequest,
  host: string,
  { obstacles, newKernel, wayBack, skewSeconds }: Condition,
): string | null {
  const { lab, unattended, own } = request
  const why = (text: string) => `it is not restarted: ${text}`
  if (request.postponeRestarts) return why('--postpone-restarts')
  if (unattended && lab.upkeep?.restart !== 'unattended') return why('lab.yaml leaves that to a person')
  if (unattended && !(skewSeconds <= 60)) return why(`its clock is ${Math.round(skewSeconds)} s off`)
  if (own.includes(host)) return why('this run is on it; run from another machine')
  if (obstacles.length > 0) return why(obstacles.join('; '))
  if (newKernel === null || wayBack !== null || request.powerSwitchTried || lab.hosts[host]?.kind === 'guest')
    return null
  return why(
    `${noWayBack}. Have you tried the provider's power switch and rescue system? Then add --power-switch-tried`,
  )
}

function whyWait(request: UpkeepRequest, mine: Surveyed, all: readonly Surveyed[], now: number): string | null {
  const { lab, only, unattended, programs } = request
  const { host } = mine
  if (only.length > 0 && !only.includes(host)) return '--only does not name it'
  if (unattended && !isInWindow(lab.upkeep?.window, now)) return 'the window is over'
  const isNode = (name: string) => lab.hosts[name]?.kind === 'node'
  const restarted = all.find((each) => isNode(each.host) && now - (each.note.restarted ?? 0) < 24 * hourMs)
  if (unattended && isNode(host) && restarted !== undefined) return `${restarted.host} was restarted in this window`
  for (const { name, hosts, version } of programs.filter(
    (each) => each.hosts.includes(host) && mine.versions[each.name] !== each.version,
  )) {
    const before = hosts
      .slice(0, hosts.indexOf(host))
      .find((other) => all.find((each) => each.host === other)?.versions[name] !== version)
    if (before !== undefined) return `${before} gets ${name} ${version} first`
  }
  const [first] = alike(request, mine, all)
    .filter(({ note }) => note.round === (mine.note.kept ?? now))
    .toSorted((a, b) => (a.note.updated ?? 0) - (b.note.updated ?? 0))
  const hours = lab.upkeep?.headStartHours ?? 0
  const until = (first?.note.updated ?? 0) + hours * hourMs
  return first !== undefined && hours > 0 && until > now
    ? `${first.host} has a head start until ${new Date(until).toISOString().slice(0, 16)} UTC`
    : null
}

function alike({ lab }: UpkeepRequest, mine: Surveyed, all: readonly Surveyed[]): readonly Surveyed[] {
  const kindOf = ({ host }: Surveyed) => `${lab.hosts[host]?.kind} ${lab.hosts[host]?.debian}`
  return all.filter((each) => each.host !== mine.host && kindOf(each) === kindOf(mine))
}

function badKernels({ packages, newKernel }: Surveyed, all: readonly Surveyed[]): readonly string[] {
  const isComing = (kernel: string) =>
    bringsKernel({ packages, removed: [] }) ? packages.some(({ name }) => name.includes(kernel)) : kernel === newKernel
  return all
    .filter(
      ({ note: { badKernel }, runningKernel }) =>
        badKernel !== undefined && badKernel !== runningKernel && isComing(badKernel),
    )
    .map(
      ({ host, note }) =>
        `the kernel ${note.badKernel} did not boot on ${host}: --fresh takes a newer one, once there is one, and --retry-kernel tries it again`,
    )
}

/** Mirrors do not change at the same moment. */
function otherVersions(request: UpkeepRequest, mine: Surveyed, all: readonly Surveyed[]): readonly string[] {
  const keyOf = ({ name, origin }: Update) => `${name} ${origin.split(' ').at(-1)}`
  const own = new Map(mine.packages.map((update) => [keyOf(update), update.to]))
  for (const { host, packages } of alike(request, mine, all)) {
    const other = packages.find((update) => (own.get(keyOf(update)) ?? update.to) !== update.to)
    if (other !== undefined)
      return [
        `it would get ${other.name} ${own.get(keyOf(other))}, and ${host} ${other.to}: give both the same sources, or wait for their mirrors`,
      ]
  }
  return []
}

function programUpdates({ programs }: UpkeepRequest, { versions }: Surveyed): readonly Update[] {
  return programs.flatMap(({ name, version: to }) => {
    const from = versions[name] ?? to
    return from === to ? [] : [{ name, from, to, origin: 'the lab', security: false }]
  })
}
