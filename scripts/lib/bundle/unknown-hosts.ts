/** Names that a person typed, and that the lab does not know. */
import { remedyForName } from '../../../renderers/shared/nearest.ts'
import { FailureError } from '../failure.ts'
import type { Rendering } from './rendering.ts'

/** Throws a FailureError (exit 2) for the first that is no host of the lab. `where`: the option that named it; `now`: how things stand. */
export function refuseUnknownHosts(
  { hosts }: Pick<Rendering, 'hosts'>,
  names: readonly string[],
  where: string,
  now = 'no host was contacted',
): void {
  const unknown = names.find((name) => !Object.hasOwn(hosts, name))
  if (unknown === undefined) return
  const next = remedyForName(unknown, Object.keys(hosts), 'host')
  throw new FailureError({ code: 'unknown-host', what: `"${unknown}" is not a host of the lab`, where, now, next }, 2)
}
