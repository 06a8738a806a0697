/** All hosts inspected at once, and whether a deployment may begin on what they say. */
import pLimit from 'p-limit'
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { FailureError, type Failure, nothingChanged } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { isSharedFile, judged } from './shared-entries.ts'
import { AnsweredError } from '../ssh/answered.ts'
import { withRenames } from './guest-edits.ts'
import { noQuestions, inspect, type Questions } from './inspect.ts'
import type { Facts } from './facts.ts'
import { HostRefusal } from '../host/host-refusal.ts'
import type { Session } from '../host/session.ts'
import { lackedPackages, unmetNeeds } from './needs.ts'
import { serialOf, type Serial } from './wanted.ts'
import { HostKeyError, pinning } from '../ssh/unreached.ts'

export interface Survey {
  readonly facts: ReadonlyMap<string, Facts>
  /** Hosts that did not answer, with the reason. */
  readonly away: ReadonlyMap<string, string>
  /** Those of them that did answer, with what gets them back: nobody may take them for lost. */
  readonly answered: ReadonlyMap<string, AnsweredError>
}

/** Hosts that are asked, and connections that are opened, at the same time. */
export const atOnce = 32
/** Below this a generation might not fit. KiB. */
const leastFree = 16 * 1024

/** Hosts that get files, those of `holding`, which may have some, and the nodes: they hold the lease. Sorted. */
export function hostsToAsk(target: Rendering, holding: readonly string[] = []): readonly string[] {
  const held = new Set(holding)
  return Object.values(target.hosts)
    .filter(({ host, kind, parts, way }) => {
      const isConcerned = kind === 'node' || parts.length > 0 || held.has(host)
      return way.addresses.length > 0 && isConcerned
    })
    .map(({ host }) => host)
    .toSorted()
}

export async function survey(session: Session, target: Rendering, hosts: readonly string[]): Promise<Survey> {
  const limit = pLimit(atOnce)
  const facts = new Map<string, Facts>()
  const away = new Map<string, string>()
  const answered = new Map<string, AnsweredError>()
  await Promise.all(
    hosts.map((host) =>
      limit(async () => {
        try {
          facts.set(host, await judged(session, await inspect(host, session, questionsFor(target, host))))
        } catch (error) {
          if (!(error instanceof FailureError) || error.exit === 5) throw error
          away.set(host, error.failure.what)
          if (error instanceof AnsweredError) answered.set(host, error)
        }
      }),
    ),
  )
  const inOrder = [...facts].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return { facts: withRenames(new Map(inOrder), target), away, answered }
}

/** By path: the files that hold a number which may only rise. */
export function serialPaths(target: Rendering): Readonly<Record<string, Serial>> {
  const files = Object.values(target.hosts).flatMap(filesOf)
  return Object.fromEntries(
    files.flatMap((file) => {
      const serial = serialOf(target.contents[file.content] ?? [])
      return serial === null ? [] : [[file.path, serial] as const]
    }),
  )
}

function questionsFor(target: Rendering, host: string): Questions {
  const bundle = target.hosts[host]
  if (bundle === undefined) return noQuestions
  const paths = new Set(filesOf(bundle).map(({ path }) => path))
  const needs = bundle.parts.flatMap(({ needs: each }) => [
    ...Object.values(each.packages),
    ...each.directories,
    ...Object.keys(each.byHand ?? {}),
  ])
  const serials = Object.entries(serialPaths({ ...target, hosts: { [host]: bundle } }))
  return {
    paths: [...paths].toSorted(),
    texts: filesOf(bundle)
      .filter(isSharedFile)
      .map(({ path }) => path),
    needs: [...new Set(needs)].toSorted(),
    ...(target.packages === 'install' ? { packages: packagesByPath(bundle) } : {}),
    serials: serials.map(([path, { prefix }]) => ({ path, prefix })),
    keys: madeKeysOf(target, bundle),
    ...(bundle.way.guest === undefined ? {} : { vmid: bundle.way.guest.vmid }),
    ...(target.repositories?.[host] === undefined ? {} : { repository: target.repositories[host] }),
    ...(bundle.kind === 'node' && target.guests !== undefined
      ? { guests: Object.values(target.guests).map(({ vmid }) => vmid) }
      : {}),
  }
}

function packagesByPath({ parts }: Bundle): Readonly<Record<string, string>> {
  return Object.fromEntries(
    parts.flatMap(({ needs }) => Object.entries(needs.packages).map(([name, path]) => [path, name])),
  )
}

/** The key pairs that are made on the bundle's host. */
function madeKeysOf({ secrets }: Rendering, bundle: Bundle): readonly Id[] {
  const ids = new Set(filesOf(bundle).flatMap((file) => Object.keys(file.secrets)))
  return [...ids].filter((id) => secrets[id]?.madeOn === bundle.host).toSorted()
}

function filesOf(bundle: Bundle) {
  return bundle.parts.flatMap(({ files }) => files)
}

/** Throws a FailureError with everything that forbids to begin, of all hosts at once. */
export function refuseUnfit({ facts, away, answered }: Survey, target: Rendering, without: readonly string[]): void {
  const gone = [...away].filter(([host]) => !without.includes(host)).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const mute = gone.filter(([host]) => !answered.has(host)).map(([host]) => host)
  if (gone.length > 0)
    throw unfit(
      // A host that did answer has the more specific cause.
      gone.flatMap(([host]) => answered.get(host) ?? [])[0]?.failure.code ?? 'host-unreachable',
      gone.map(([host, what]) => ({ host, what })),
      [
        ...waysOut(gone.flatMap(([host]) => answered.get(host) ?? [])),
        ...(mute.length === 0 ? [] : [wayBack(mute, target)]),
      ],
      mute.length === 0
        ? ''
        : `; --without ${mute.join(' ')} counts ${mute.length === 1 ? 'it' : 'them'} as lost, and goes on where that is safe`,
    )
  const waiting = [...facts.values()].filter(({ interfacesNew }) => interfacesNew).map(({ host }) => host)
  if (waiting.length > 0) {
    throw unfit(
      'network-change-pending',
      waiting.map((host) => ({
        host,
        what: `${host} has /etc/network/interfaces.new: a change from the web interface waits there, and its next reboot would put it over ours`,
      })),
      [
        `apply or remove that change in the web interface (Node, System, Network); on ${waiting.join(', ')}: "diff /etc/network/interfaces /etc/network/interfaces.new" shows it, "rm /etc/network/interfaces.new" drops it`,
      ],
    )
  }
  // Where packages are about to come the rest may come with them.
  const missing = [...facts.values()]
    .filter((each) => lackedPackages(each, target).length === 0)
    .flatMap((each) => unmetNeeds(each, target.hosts[each.host]))
  if (missing.length > 0)
    throw unfit(
      'prerequisite-missing',
      missing,
      missing.map(({ next }) => next),
    )
  const full = [...facts.values()].filter(({ freeKib }) => freeKib < leastFree)
  if (full.length > 0) {
    throw unfit(
      'host-disk-full',
      full.map(({ host, freeKib }) => ({ host, what: `${host} has ${freeKib} KiB left for /var/lib/quorate` })),
      [`free ${leastFree} KiB there`],
    )
  }
}

/** What gets hosts back that did answer. */
function waysOut(errors: readonly AnsweredError[]): readonly string[] {
  const unwilling = errors.filter((error) => error instanceof HostRefusal).map(({ failure }) => failure.where)
  const unpinned = errors.filter((error) => error instanceof HostKeyError)
  const others = errors.filter((error) => !(error instanceof HostRefusal || error instanceof HostKeyError))
  return [
    ...(unwilling.length === 0 ? [] : [`fix what ${listed(unwilling)} ${unwilling.length === 1 ? 'says' : 'say'}`]),
    ...(unpinned.length === 0 ? [] : [pinning]),
    ...others.map(({ failure }) => failure.next),
  ]
}

/** Of a guest that does not answer nobody here knows whether it is off, or was never made. */
function wayBack(hosts: readonly string[], target: Rendering): string {
  const guests = hosts.filter((host) => target.hosts[host]?.kind === 'guest')
  const nodes = hosts.filter((host) => !guests.includes(host))
  const ways = [
    ...(nodes.length === 0
      ? []
      : [`see that ${listed(nodes)} ${nodes.length === 1 ? 'is' : 'are'} on and can be reached`]),
    ...(guests.length === 0
      ? []
      : [
          `start ${listed(guests)}, or create ${guests.length === 1 ? 'it' : 'what is missing'} first, with the address that the lab names`,
        ]),
  ]
  return ways.join('; ')
}

interface Unfit {
  readonly host: string
  readonly what: string
}

/** `ways`: what has to be done, before the same command is the next step; `instead`: what could be done instead. */
function unfit(code: FailureCode, found: readonly Unfit[], ways: readonly string[], instead = ''): FailureError {
  const failure: Failure = {
    code,
    what: found.map(({ what }) => what).join('; '),
    where: [...new Set(found.map(({ host }) => host))].join(', '),
    now: nothingChanged,
    next: `${[...new Set(ways)].join('; ')}; then deploy again${instead}`,
  }
  return new FailureError(failure, 4)
}

function listed(hosts: readonly string[]): string {
  return hosts.join(', ')
}
