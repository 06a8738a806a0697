/** What every verb checks before it changes a host: that the host is this lab's, and that this clone is not behind it. */
import type { Facts } from '../../state/facts.ts'
import { heldRendering } from '../../state/held.ts'
import type { DeployRequest } from '../../request.ts'
import { refuseNewer } from './refuse-newer.ts'

export type Ownership = Pick<DeployRequest, 'target' | 'apply' | 'report' | 'isInHistory'>

/** Throws a FailureError (exit 4). `next`: what to do about a clone that is behind. */
export async function refuseForeignHosts(
  facts: ReadonlyMap<string, Facts>,
  request: Ownership,
  next?: string,
): Promise<void> {
  heldRendering(request.target.lab, facts.values())
  await refuseNewer(facts, request, next)
}
