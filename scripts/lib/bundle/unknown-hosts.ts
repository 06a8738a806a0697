import { formatDidYouMeanHelp } from '../../../renderers/shared/did-you-mean.ts'
import { FailureError } from '../failure.ts'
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
  throw new FailureError({ code: 'unknown-host', what: `"${unknown}" is not a host of the lab`, where, now, next }, 2)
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
  throw new FailureError({ code: 'guest-not-managed', what, where: command, now: 'no host was contacted', next }, 2)
}
