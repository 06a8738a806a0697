/** What a run says of packages when it is over. Pure. */
import { type Failure, nothingChanged } from '../../failure.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { isAsked } from '../only.ts'
import type { Outcome, PackagesOutcome } from '../outcome.ts'
import { lackedPackages } from '../state/needs.ts'
import type { Progress } from './run.ts'
import type { Asked } from './outcome.ts'

/** What hosts lack, where nothing was installed there, and what they got. */
export function packagesOf(run: Asked): Pick<Outcome, 'packages'> {
  const { target, progress } = run
  const got = new Set(progress.installed.map(({ host }) => host))
  const lacking = [...progress.facts.values()].flatMap((facts): readonly PackagesOutcome[] => {
    const packages = lackedPackages(facts, target)
    return packages.length === 0 || !isAsked(run, facts.host) || got.has(facts.host)
      ? []
      : [{ host: facts.host, state: 'lacking', packages }]
  })
  const installed = progress.installed.map(({ host, packages, heldBack }): PackagesOutcome => {
    const off = unstarted(host, heldBack, progress)
    return { host, state: 'installed', packages, ...(off.length === 0 ? {} : { off }) }
  })
  const all = [...lacking, ...installed].toSorted((a, b) => (a.host < b.host ? -1 : 1))
  return all.length === 0 ? {} : { packages: all }
}

/** Those of the units that no step has started there which was confirmed, and not taken back. */
export function unstarted(
  host: string,
  units: readonly string[],
  { rollout, ends, back }: { readonly rollout: Rollout | null } & Pick<Progress, 'ends' | 'back'>,
): readonly string[] {
  const done = (rollout?.waves.flat() ?? []).filter(
    ({ id }) => ends.get(id)?.kind === 'confirmed' && back.get(id) !== 'reverted',
  )
  const acts = done.flatMap(({ writes }) =>
    writes.filter((write) => write.host === host).flatMap((write) => write.acts),
  )
  const started = acts.flatMap((act) => ('unit' in act && !['stop', 'disable'].includes(act.do) ? [act.unit] : []))
  return units.filter((unit) => !started.includes(unit))
}

/** A failure that came after packages were installed: then something was changed. */
export function onceInstalled(failure: Failure, { installed }: Pick<Progress, 'installed'>): Failure {
  if (installed.length === 0) return failure
  const names = installed
    .map(({ host }) => host)
    .toSorted()
    .join(', ')
  const now = failure.now.replace(nothingChanged, 'no file of the lab was changed on any host')
  return { ...failure, now: `${now}; packages were installed on ${names}, and stay` }
}
