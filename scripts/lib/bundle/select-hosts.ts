/** Selects hosts of a rendering, and refuses the names that a command cannot work on. */
import { formatDidYouMean } from '../../../renderers/shared/did-you-mean.ts'
import { failed, usageError } from '../failure.ts'
import { toSortedMap } from '../definition/sort-keys.ts'
import type { LabRendering } from './rendering.ts'
import { listSecretPlaceholders } from './text.ts'

/**
 * Reduces a rendering to the named hosts and their contents and secrets. Keeps all hosts if `names` is empty. Throws a
 * FailureError (exit 2) for an unknown host name.
 */
export function restrictRenderingToHosts(rendering: LabRendering, names: readonly string[]): LabRendering {
  if (names.length === 0) return rendering
  refuseUnknownHostNames(rendering, names, '--host', 'nothing was written')
  const hosts = pick(rendering.hosts, names)
  const files = Object.values(hosts).flatMap((bundle) => bundle.parts.flatMap((part) => part.files))
  const digests = files.map((file) => file.content)
  const contents = pick(rendering.contents, digests)
  const secrets = Object.values(contents).flatMap((text) => listSecretPlaceholders(text).map(({ secret }) => secret))
  return { ...rendering, hosts, contents, secrets: pick(rendering.secrets, secrets) }
}

function pick<T>(map: Readonly<Record<string, T>>, keys: readonly string[]): Readonly<Record<string, T>> {
  const wanted = new Set(keys)
  return toSortedMap(Object.entries(map).filter(([key]) => wanted.has(key)))
}

/**
 * Returns these hosts, sorted, except guests with `os: other`:
 * - the hosts that get files
 * - the hosts in `previouslyManaged`, which may still have files
 * - all nodes, because they store the deployment lock
 */
export function hostsToInspect(target: LabRendering, previouslyManaged: readonly string[] = []): readonly string[] {
  const previous = new Set(previouslyManaged)
  return Object.values(target.hosts)
    .filter(({ way }) => way.noLogin !== true && way.addresses.length > 0)
    .filter(({ host, kind, parts }) => kind === 'node' || parts.length > 0 || previous.has(host))
    .map(({ host }) => host)
    .toSorted()
}

type LabHosts = Pick<LabRendering, 'hosts' | 'guests'>

/**
 * Throws a FailureError (exit 2) for the first name that is not a host of the lab. `where` is the option that gave the
 * name, and `now` describes the current state.
 */
export function refuseUnknownHostNames(
  { hosts }: LabHosts,
  names: readonly string[],
  where: string,
  now = 'no host was contacted',
): void {
  const unknown = names.find((name) => !Object.hasOwn(hosts, name))
  if (unknown === undefined) return
  const next = formatDidYouMean(unknown, Object.keys(hosts), 'host')
  throw failed('unknown-host', where, { what: `"${unknown}" is not a host of the lab`, now, next, exit: 2 })
}

/** Throws a FailureError (exit 2) for the first name of a guest with `os: other`. `command` needs a login. */
export function refuseOtherGuestNames({ hosts }: LabHosts, names: readonly string[], command: string): void {
  const guest = names.find((name) => hosts[name]?.os === 'other')
  if (guest === undefined) return
  const what = `${guest} has "os: other", so quorate never connects to it`
  const next = `omit ${guest} or, if it runs Debian or Ubuntu, change "os" in guests/${guest}.yaml first`
  throw usageError('guest-not-managed', command, { what, next })
}

/** Throws a FailureError (exit 2) for the first name of --create-empty that quorate cannot create. */
export function refuseUncreatableGuests({ hosts, guests = {} }: LabHosts, names: readonly string[]): void {
  refuseUnknownHostNames({ hosts }, names, '--create-empty')
  const name = names.find((each) => guests[each] === undefined || guests[each].existing === true)
  if (name === undefined) return
  const next = 'give the guest a source under "create" in its file, or create it by hand'
  throw usageError('usage', '--create-empty', { what: `the lab does not say how to create ${name}`, next })
}
