import { formatDidYouMeanHelp } from '../../../renderers/shared/did-you-mean.ts'
import { failed, usageError } from '../failure.ts'
import type { LabRendering } from './rendering.ts'

/**
 * Throws a FailureError (exit 2) for the first name that is not a host of the lab. `where` is the option that gave the
 * name, and `now` describes the current state.
 */
export function refuseUnknownHostNames(
  { hosts }: Pick<LabRendering, 'hosts'>,
  names: readonly string[],
  where: string,
  now = 'no host was contacted',
): void {
  const unknown = names.find((name) => !Object.hasOwn(hosts, name))
  if (unknown === undefined) return
  const next = formatDidYouMeanHelp(unknown, Object.keys(hosts), 'host')
  throw failed('unknown-host', where, { what: `"${unknown}" is not a host of the lab`, now, next, exit: 2 })
}

/** Throws a FailureError (exit 2) for the first name of a guest with `os: other`. `command` needs a login. */
export function refuseOtherGuestNames(
  { hosts }: Pick<LabRendering, 'hosts'>,
  names: readonly string[],
  command: string,
): void {
  const guest = names.find((name) => hosts[name]?.os === 'other')
  if (guest === undefined) return
  const what = `${guest} has "os: other", so quorate never connects to it`
  const next = `omit ${guest} or, if it runs Debian or Ubuntu, change "os" in guests/${guest}.yaml first`
  throw usageError('guest-not-managed', command, { what, next })
}

/** Throws a FailureError (exit 2) for the first name of --create-empty that quorate cannot create. */
export function refuseUncreatableGuests(
  { hosts, guests = {} }: Pick<LabRendering, 'hosts' | 'guests'>,
  names: readonly string[],
): void {
  refuseUnknownHostNames({ hosts }, names, '--create-empty')
  const name = names.find((each) => guests[each] === undefined || guests[each].existing === true)
  if (name === undefined) return
  const next = 'give the guest a source under "create" in its file, or create it by hand'
  throw usageError('usage', '--create-empty', { what: `the lab does not say how to create ${name}`, next })
}
