/** Packages before the first step: hosts that lack some get them in the order of the rollout, and those that share a group one after the other. */
import pLimit from 'p-limit'
import type { Rendering } from '../../bundle/rendering.ts'
import { connected } from '../../rollout/connected.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { allOf } from '../all-of.ts'
import { isAsked } from '../only.ts'
import { installLacked } from '../packages/install.ts'
import type { DeployRequest } from '../request.ts'
import type { Facts } from '../state/facts.ts'
import { lackedPackages } from '../state/needs.ts'
import { atOnce } from '../state/survey.ts'
import { withMadeKeys } from '../step/files/made-keys.ts'
import { planDeployment } from './plan-deployment.ts'
import { findRepositoryChanges, setRepositories } from './repositories.ts'
import type { Begun } from './run.ts'

/** The hosts of this run on which packages are to be installed, or were begun to be. */
export function lackingHosts(
  facts: ReadonlyMap<string, Facts>,
  request: Pick<DeployRequest, 'target' | 'only'>,
): readonly string[] {
  return [...facts.values()]
    .filter(({ host }) => isAsked(request, host))
    .filter((each) => each.halfInstalled === true || lackedPackages(each, request.target).length > 0)
    .map(({ host }) => host)
}

/**
 * What the hosts say once nothing is lacking. Throws a FailureError where the run may not go on: also for what speaks against the rollout itself, which is
 * known before anything new is installed.
 */
export async function withPackages(run: Begun): Promise<ReadonlyMap<string, Facts>> {
  const bring = async (hosts: readonly string[], rollout: Pick<Rollout, 'waves'>) => {
    await installOn(run, inTurns(hosts, run.target, rollout))
    return run.look()
  }
  // Until that is over, files of a package may be taken for somebody's.
  const half = lackingHosts(run.facts, run).filter((host) => run.facts.get(host)?.halfInstalled === true)
  const facts = half.length === 0 ? run.facts : await bring(half, { waves: [] })
  const lacking = lackingHosts(facts, run)
  const repositories = findRepositoryChanges(facts, run)
  if (lacking.length + repositories.length === 0) return facts
  const { rollout } = await planDeployment(await withMadeKeys({ ...run, apply: false }, facts), facts)
  // It is planned anew with what the packages have brought.
  run.progress.rollout = null
  await setRepositories(run, repositories)
  return bring(lacking, rollout)
}

/** After the first failure nothing more is begun. */
async function installOn(run: Begun, turns: readonly (readonly string[])[]): Promise<void> {
  const limit = pLimit(atOnce)
  let failed = false
  const installOne = async (host: string) => {
    if (failed) return
    try {
      const brought = await installLacked(run, run.target, host)
      if (brought !== null) run.progress.installed.push(brought)
    } catch (error) {
      failed = true
      throw error
    }
  }
  await allOf(turns, (hosts) =>
    limit(async () => {
      for (const host of hosts) await installOne(host)
    }),
  )
}

/** Lists of hosts that may be at work side by side; within each one comes after the other. */
export function inTurns(
  hosts: readonly string[],
  { hosts: bundles }: Pick<Rendering, 'hosts'>,
  { waves }: Pick<Rollout, 'waves'>,
): readonly (readonly string[])[] {
  const written = waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host))
  const place = (host: string) => (written.includes(host) ? written.indexOf(host) : written.length)
  const inOrder = hosts.toSorted((a, b) => place(a) - place(b))
  const groups = hosts.flatMap((host) => bundles[host]?.groups ?? [])
  const first = connected(
    inOrder,
    groups.map(({ members }) => members.map((member) => member.host)),
  )
  return inOrder.filter((host) => first(host) === host).map((head) => inOrder.filter((host) => first(host) === head))
}
