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
