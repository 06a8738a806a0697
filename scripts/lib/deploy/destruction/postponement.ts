/** Decides whether a run may destroy a guest, or has to leave that to a later one. */
import { isLeftOut } from '../../engine/left-out.ts'
import type { PlanInput } from '../../engine/operation-kind.ts'
import type { DeployRequest } from '../../engine/request.ts'
import { isNewer } from '../../bundle/revisions/checkout.ts'
import { findNewerCommit, type ReasonToWait } from './newest-commit.ts'

type CommitRequest = Pick<DeployRequest, 'commitSource' | 'checkout'>

interface GuestWithKey {
  readonly node: string
  readonly kind: string
  /** Absent if the guest gets no final backup. */
  readonly backupStorage?: string
}

/** Why this run must not destroy the guest, followed by the next step. Null if it may. */
export async function findReasonToWait(input: PlanInput, name: string, guest: GuestWithKey): Promise<string | null> {
  const { run, facts } = input
  const deployWholeLab = 'the next "quorate deploy --apply" of the whole lab does that'
  if (run.outerCommand !== undefined) return `"quorate ${run.outerCommand}" destroys no guests; ${deployWholeLab}`

  const reason = (await checkCommitSource(run)) ?? (await findNewerCommit(run, facts, name))
  if (reason !== null) return `${reason.why}; ${reason.next}`
  const missing = findMissingPart(input, name, guest)
  if (missing !== null) return `${missing}; ${deployWholeLab}`
  const unfetched = await findUnfetchedCommit(run, guest)
  return unfetched === null ? null : `${unfetched.why}; ${unfetched.next}`
}

async function checkCommitSource({ commitSource, checkout }: CommitRequest): Promise<ReasonToWait | null> {
  if (commitSource?.isHead !== true) {
    const next = 'a deployment of the newest commit does that, if that commit still has "destroy"'
    return { why: 'this run does not deploy the newest commit to the real hosts', next }
  }

  const { branch } = commitSource
  if (branch === null || checkout === undefined) return null
  if (!branch.isMain)
    return { why: `${branch.name} is not the main branch`, next: `merge it, and deploy ${branch.main}` }
  return isNewer(await checkout.relate(branch.originCommit)) ? describeOutdatedClone(branch.main) : null
}

/**
 * A revert may be pushed, and not yet deployed. If the origin does not answer, that revert can still restore the final
 * backup. A workflow cannot log in to the origin here, but has just fetched the main branch.
 */
async function findUnfetchedCommit(
  { commitSource, checkout }: CommitRequest,
  guest: GuestWithKey,
): Promise<ReasonToWait | null> {
  const main = commitSource?.branch?.main
  if (main === undefined || checkout === undefined) return null

  const answer = await checkout.askOrigin(main)
  if (answer.kind === 'answered') {
    const isOutdated = answer.commit !== null && isNewer(await checkout.relate(answer.commit))
    return isOutdated ? describeOutdatedClone(main) : null
  }
  if (answer.hasJustFetched || guest.backupStorage !== undefined) return null
  const why = 'it gets no final backup, and git cannot ask the origin whether a later commit keeps it'
  return { why, next: 'run "git pull" and deploy again within an hour' }
}

function describeOutdatedClone(main: string): ReasonToWait {
  return { why: `origin/${main} has commits that this checkout lacks`, next: 'run "git pull" and deploy again' }
}

/** Only a run that asks every node can know the newest commit. */
function findMissingPart({ run, facts, state }: PlanInput, name: string, guest: GuestWithKey): string | null {
  if (run.only.length > 0) return 'this run has --only'
  if ((run.cells ?? []).length > 0) return 'this run has --cells'
  if (isLeftOut(run, name)) return `this run has --without ${name}`

  const nodes = Object.values(run.target.hosts).flatMap(({ host, kind }) => (kind === 'node' ? [host] : []))
  const absent = [guest.node, ...nodes].find((node) => !facts.has(node))
  if (absent !== undefined) return `${absent} is not part of this run`
  if (guest.kind === 'unknown') return `/etc/pve is not mounted on ${guest.node}`
  return state?.rollout.byHand?.some(({ automatic }) => automatic !== true) === true ? 'a manual step is open' : null
}
