/** Some cells of a lab, for a run of their own beside others: none of them has a host, a group or a step in common with the rest. */
import type { Renderer } from '../../../../renderers/renderer.ts'
import { compare } from '../../bundle/compare.ts'
import { deployedRef } from '../../bundle/revisions/git.ts'
import { onlyHosts } from '../../bundle/only-hosts.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { renderRevision, type RevisionRequest } from '../../bundle/revisions/revision.ts'
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { apart } from '../../rollout/ordering/apart.ts'
import { jumpHosts } from '../../rollout/planner-options.ts'
import { plan } from '../../rollout/plan.ts'

export interface Lab {
  readonly target: Rendering
  readonly renderers: readonly Renderer[]
  /** The commit that all hosts are at. */
  readonly deployed: string | null
  /** Another commit whose deployment has not ended: then some hosts may be there. */
  readonly unfinished: string | null
  /** By what that is rendered. */
  readonly again: Omit<RevisionRequest, 'revision'>
}

/**
 * The target with the hosts of these cells only; each is named by any of its hosts. What belongs together is told from what all hosts were last
 * brought to: throws a FailureError (exit 2) where nothing says that, for a name that is no host, and (exit 4) where no safe order exists.
 */
export async function inCells(
  names: readonly string[],
  { target, renderers, deployed, unfinished, again }: Lab,
): Promise<Rendering> {
  if (deployed === null)
    throw refused(
      'deployed-commit-unknown',
      `nothing says what all hosts are at: there is no ${deployedRef}`,
      'deploy to all of them first',
      2,
    )
  if (unfinished !== null) {
    const what = `the deployment of ${unfinished.slice(0, 7)} has not ended, and nothing says which hosts are there`
    throw refused('deployment-held', what, 'deploy to all hosts', 4)
  }
  const { rendering: before } = await renderRevision({ ...again, revision: deployed })
  const result = plan(before, target, compare(before, target), renderers, { last: jumpHosts(target) })
  if (result.kind === 'refused') {
    const [first] = result.refusals
    throw refused(
      'no-safe-order',
      `no safe order exists: ${first?.why}`,
      'see "quorate plan", and deploy to all hosts',
      4,
    )
  }
  const cells = Object.values(apart(before.hosts, target, result.strands))
  const wanted = names.flatMap((name) => {
    const cell = cells.find((hosts) => hosts.includes(name))
    if (cell !== undefined) return cell
    throw refused(
      'unknown-host',
      `"${name}" is not a host of the lab`,
      'name a cell by one of its hosts, as "quorate plan --json" does',
      2,
    )
  })
  // A guest that left the lab is nobody's any more.
  return onlyHosts(
    target,
    [...new Set(wanted)].filter((host) => Object.hasOwn(target.hosts, host)),
  )
}

function refused(code: FailureCode, what: string, next: string, exit: 2 | 4): FailureError {
  return new FailureError({ code, what, where: '--cells', now: 'no host was contacted', next }, exit)
}
