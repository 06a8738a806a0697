/** How a run ends that has left applications out. */
import { omitUndefined, unique, unlessEmpty } from '../../../../../renderers/shared/collections.ts'
import { applicationRuntimePartId } from '../../../../../renderers/shared/model/application.ts'
import { inflect } from '../../../../../renderers/shared/words.ts'
import { unshallowAdvice } from '../../../bundle/revisions/git.ts'
import { listHeldParts, type HeldApplication } from '../../../engine/held-applications.ts'
import type { LeftOutApplication, RunFailure } from '../../../engine/outcome.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../../engine/run.ts'
import { mergeSuggestions, type Failure } from '../../../failure.ts'
import { findBundlePart } from '../../../hosts/state/bundle-lookup.ts'
import { findCommitsToRevert } from './commits.ts'
import { listCurrentMarks } from './records.ts'

/** `ending` is how the rest of the run has ended. Adds the applications to the run's notices. */
export async function addLeftOutApplications(
  run: DeploymentRun,
  ending: RunFailure | null,
): Promise<RunFailure | null> {
  const { progress } = run
  const isEarlier = ([, { reason }]: readonly [string, HeldApplication]) => Number(reason === 'failed-before')
  const entries = [...progress.heldApplications].toSorted((a, b) => isEarlier(a) - isEarlier(b))
  if (entries.length === 0) return ending

  const leftOut: LeftOutApplication[] = []
  for (const [key, held] of entries) leftOut.push(await describeApplication(run, key, held))
  const held = entries.map(([, each]) => each)
  const isOtherwiseDeployed = run.apply && ending === null && !keepsDepartingHost(run)
  progress.notices = { ...progress.notices, leftOut, ...(isOtherwiseDeployed && { isOtherwiseDeployed }) }
  if (ending !== null) return ending

  // An application that the run has not touched must not stop a restore, or the replacement of a node.
  if (run.outerCommand !== undefined && held.every(({ reason }) => reason !== 'failed')) {
    reportWarningsOnce(
      run,
      leftOut.map(({ what, next }) => `${what}; ${next}`),
    )
    return null
  }
  const hasFailed = held.some(({ reason, failure }) => reason === 'failed' || failure.code === 'image-pull-failed')
  // By itself, the part that applications share changes nothing that runs.
  const steps = progress.rollout?.waves.flat().filter(({ part }) => part !== applicationRuntimePartId) ?? []
  const hasApplied = steps.some(({ id }) => progress.stepResults.get(id)?.kind === 'confirmed')
  return { failure: joinFailures(run, held, leftOut), exit: hasFailed && !hasApplied ? 3 : 4 }
}

/** Once the commit counts as deployed, no run would contact a host on which the lab has nothing. */
function keepsDepartingHost({ progress, target }: DeploymentRun): boolean {
  return listHeldParts(progress).some(({ host }) => {
    const bundle = target.hosts[host]
    return bundle === undefined || bundle.leaves === true || bundle.parts.length === 0
  })
}

async function describeApplication(
  run: DeploymentRun,
  key: string,
  held: HeldApplication,
): Promise<LeftOutApplication> {
  const { progress, checkout } = run
  const { name, host, part, reason, failure } = held
  const fact = progress.facts.get(host)
  const recorded = fact && listCurrentMarks(run, fact).find((mark) => mark.name === name)?.revert
  const deployed = findBundlePart(fact?.manifest ?? undefined, part)
  const revert =
    (await keepCommitsInHistory(run, recorded)) ?? (checkout ? await findCommitsToRevert(checkout, held, deployed) : [])
  progress.commitsToRevert.set(key, revert)

  const hashes = revert.map(({ commit }) => commit.slice(0, 7)).join(' ')
  const advice = [failure.next]
  if (revert.length > 0)
    advice.push(`"git revert ${hashes}" takes the change of ${name} back, with whatever else was committed with it`)
  else if (await checkout?.isShallow())
    advice.push(`the commit that changed ${name} is not known, because ${unshallowAdvice}`)
  if (reason !== 'held') advice.push(adviseOnRetry(run, name))

  const dependants = progress.heldDependants.values().filter(({ cause }) => cause === key)
  return omitUndefined({
    application: name,
    host,
    reason,
    code: failure.code,
    what: failure.what,
    next: advice.join('; '),
    revert: unlessEmpty(revert),
    dependants: unlessEmpty(Array.from(dependants, (each) => ({ part: each.part, host: each.host }))),
  })
}

/** A branch that was deployed may have been squashed or rebased since. A shallow clone must rely on the record. */
async function keepCommitsInHistory({ checkout }: DeploymentRun, commits: LeftOutApplication['revert']) {
  if (commits === undefined || checkout === undefined || (await checkout.isShallow())) return commits
  const relations = await Promise.all(commits.map(({ commit }) => checkout.relate(commit)))
  return relations.every((relation) => relation === 'same' || relation === 'behind') ? commits : undefined
}

function adviseOnRetry({ commit }: DeploymentRun, name: string): string {
  const rule = `runs leave ${name} out until its files change`
  if (commit === null) return `${rule}, or "--at" names a commit that has them`
  return `${rule}, so if the cause was elsewhere, run "quorate deploy --apply --at ${commit.slice(0, 7)}"`
}

function joinFailures(
  run: DeploymentRun,
  held: readonly HeldApplication[],
  leftOut: readonly LeftOutApplication[],
): Failure {
  const failures = held.map(({ failure }) => failure)
  const describeCause = ({ name, host, reason, failure }: HeldApplication) =>
    reason === 'failed' && held.length > 1 ? `${name} on ${host}: ${failure.what}` : failure.what
  const parts = [
    ...leftOut.map(({ application, host }) => `${application} on ${host}`),
    ...leftOut.flatMap(({ dependants = [] }) => dependants.map(({ part, host }) => `${part} on ${host}`)),
  ]
  const state = run.apply
    ? `${parts.join(', ')} ${inflect(parts, 'is', 'are')} left out, and everything else is deployed`
    : `nothing was changed; with --apply, ${parts.join(', ')} would be left out, and everything else deployed`
  const rollbacks = held.flatMap(({ reason, failure }) => (reason === 'failed' ? failure.now : []))
  return {
    code: failures[0]!.code,
    what: unique(held.map(describeCause)).join('; '),
    where: unique(failures.map(({ where }) => where)).join('; '),
    now: [...unique(rollbacks), state].join('; '),
    next: unique(leftOut.map(({ next }) => next)).join('; '),
    ...mergeSuggestions(failures.map(({ suggests }) => suggests)),
  }
}
