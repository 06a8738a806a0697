/** Decides whether a run may destroy a guest, or has to leave that to a later one. */
import type { PlanInput } from '../../engine/operation-kind.ts'
import type { DeployRequest } from '../../engine/request.ts'
import { isNewer } from '../../bundle/revisions/checkout.ts'
import { findNewerCommit, type ReasonToWait } from './newest-commit.ts'

/** Why this run must not destroy the guest, followed by the next step. Null if it may. */
export async function findReasonToWait(
  input: PlanInput,
  name: string,
  guest: { readonly node: string; readonly kind: string },
): Promise<string | null> {
  const { run, facts } = input
  const deployWholeLab = 'the next "quorate deploy --apply" of the whole lab does that'
  if (run.outerCommand !== undefined) return `"quorate ${run.outerCommand}" destroys no guests; ${deployWholeLab}`

  const reason = (await checkCommitSource(run)) ?? (await findNewerCommit(run, facts, name))
  if (reason !== null) return `${reason.why}; ${reason.next}`
  const missing = findMissingPart(input, name, guest)
  return missing === null ? null : `${missing}; ${deployWholeLab}`
}

async function checkCommitSource({
  commitSource,
  checkout,
}: Pick<DeployRequest, 'commitSource' | 'checkout'>): Promise<ReasonToWait | null> {
  if (commitSource?.isHead !== true) {
    const next = 'a deployment of the newest commit does that, if that commit still has "destroy"'
    return { why: 'this run does not deploy the newest commit to the real hosts', next }
  }

  const { branch } = commitSource
  if (branch === null || checkout === undefined) return null
  if (!branch.isMain)
    return { why: `${branch.name} is not the main branch`, next: `merge it, and deploy ${branch.main}` }
  if (!isNewer(await checkout.relate(branch.originCommit))) return null
  return { why: `origin/${branch.main} has commits that this checkout lacks`, next: 'run "git pull" and deploy again' }
}

/** Only a run that asks every node can know the newest commit. */
function findMissingPart(
  { run, facts, state }: PlanInput,
  name: string,
  guest: { readonly node: string; readonly kind: string },
): string | null {
  if (run.only.length > 0) return 'this run has --only'
  if ((run.cells ?? []).length > 0) return 'this run has --cells'
  if (run.without.includes(name)) return `this run has --without ${name}`

  const nodes = Object.values(run.target.hosts).flatMap(({ host, kind }) => (kind === 'node' ? [host] : []))
  const absent = [guest.node, ...nodes].find((node) => !facts.has(node))
  if (absent !== undefined) return `${absent} is not part of this run`
  if (guest.kind === 'unknown') return `/etc/pve is not mounted on ${guest.node}`
  return state?.rollout.byHand?.some(({ automatic }) => automatic !== true) === true ? 'a manual step is open' : null
}
