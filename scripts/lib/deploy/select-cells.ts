/**
 * Restricts a deployment to some cells of the lab, so that it can run alongside others. A cell shares no host, group or
 * step with the rest.
 */
import type { Renderer } from '../../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../bundle/compare.ts'
import { lastDeployedCommitGitRef } from '../bundle/revisions/git.ts'
import { restrictRenderingToHosts } from '../bundle/select-hosts.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import {
  renderLabAtGitRevision,
  tryRenderLabAtGitRevision,
  type RevisionRenderRequest,
} from '../bundle/revisions/render-revision.ts'
import { failed, type FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { partitionHostsForSeparateDeploys } from '../rollout/ordering/partition-hosts.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import { planRollout } from '../rollout/plan.ts'
import { unique } from '../../../renderers/shared/collections.ts'

export interface DeploymentCellSelectionInput {
  readonly target: LabRendering
  readonly renderers: readonly Renderer[]
  /** The commit that is deployed on all hosts. */
  readonly deployed: string | null
  /** Another commit whose deployment did not finish, so that some hosts may be at it. */
  readonly unfinished: string | null
  /** The options for rendering the deployed commit. */
  readonly renderRequest: Omit<RevisionRenderRequest, 'revision'>
}

/**
 * Returns the target with only the hosts of the named cells. A cell is a set of hosts that can be deployed
 * independently, and any of its hosts names it. Cells are computed from the last fully deployed commit. Throws a
 * FailureError:
 * - exit 2 if that commit is unknown or a name is not a host
 * - exit 4 if no safe order exists, or if an unfinished deployment may have connected these cells with others
 */
export async function restrictToIndependentHostCells(
  names: readonly string[],
  { target, renderers, deployed, unfinished, renderRequest }: DeploymentCellSelectionInput,
): Promise<LabRendering> {
  if (deployed === null)
    throw cellsError(
      'deployed-commit-unknown',
      `the deployed commit is unknown, because ${lastDeployedCommitGitRef} does not exist`,
      'deploy to all hosts first',
      2,
    )
  const { rendering: before } = await renderLabAtGitRevision({ ...renderRequest, revision: deployed })
  const cells = listCells(before, target, renderers)
  const wanted = names.flatMap((name) => {
    const cell = cells.find((hosts) => hosts.includes(name))
    if (cell !== undefined) return cell
    throw cellsError(
      'unknown-host',
      `"${name}" is not a host of the lab`,
      'specify a cell by one of its hosts, as shown by "quorate plan --json"',
      2,
    )
  })
  if (unfinished !== null) {
    const failedTarget = await tryRenderLabAtGitRevision({ ...renderRequest, revision: unfinished })
    const isSplit = (cell: readonly string[]) =>
      new Set(cell.filter((host) => Object.hasOwn(target.hosts, host)).map((host) => wanted.includes(host))).size > 1
    if (failedTarget === null || listCells(failedTarget, target, renderers).some(isSplit)) {
      const what = `the deployment of ${unfinished.slice(0, 7)} is unfinished, and may have connected these cells with other hosts`
      throw cellsError('deployment-held', what, 'deploy to all hosts', 4)
    }
  }
  // A guest that was removed from the lab is no longer managed.
  return restrictRenderingToHosts(
    target,
    unique(wanted).filter((host) => Object.hasOwn(target.hosts, host)),
  )
}

function listCells(
  before: LabRendering,
  target: LabRendering,
  renderers: readonly Renderer[],
): readonly (readonly string[])[] {
  const result = planRollout(before, target, listRenderedFileChanges(before, target), renderers, {
    last: listJumpHosts(target),
  })
  if (result.kind === 'refused') {
    const what = `no safe order exists: ${result.refusals[0]?.why}`
    throw cellsError('no-safe-order', what, 'check "quorate plan" and deploy to all hosts', 4)
  }
  return Object.values(partitionHostsForSeparateDeploys(before.hosts, target, result.sequences))
}

function cellsError(code: FailureCode, what: string, next: string, exit: 2 | 4): FailureError {
  return failed(code, '--cells', { what, now: 'no host was contacted', next, exit })
}
