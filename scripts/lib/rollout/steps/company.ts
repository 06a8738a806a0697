/** What can go together with other steps on its host: nothing more is lost by them all at once than by the worst of them alone. */
import { canonicalJson } from '../../bundle/canonical.ts'
import { alone } from '../safety/claims.ts'
import { isCheap, isQuiet } from '../safety/cost.ts'
import type { Draft } from './draft.ts'
import type { World } from '../world.ts'

/**
 * Steps with the same company may be one: they are on one host and interrupt the same, or nothing at all. `alone` for what several hosts share, for what
 * a person would want to see fail by itself, and for whatever may cut the deployer's way in.
 */
export function companyOf(world: World, draft: Draft, touchesWay: boolean): string {
  const { reach, writes, move, unlike } = draft
  const [write, ...others] = writes
  const isPlain = reach === 'host' && others.length === 0 && move === null && unlike === null
  if (write === undefined || !isPlain || !isCheap(draft) || touchesWay) return alone
  return canonicalJson([write.host, isQuiet(world, draft) ? [] : [...draft.away].toSorted()])
}
