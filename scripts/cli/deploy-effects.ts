import type { Lab, LabEffect } from '../../renderers/renderer.ts'
import { listEffects } from '../lib/analysis/effects.ts'
import type { DeployTarget } from '../lib/bundle/revisions/deploy-target.ts'
import { readLabAt } from '../lib/bundle/revisions/former-lab.ts'
import type { Rollout } from '../lib/rollout/rollout.ts'

/** Returns the function that lists the effects of a rollout. `deployed`: the commit that all hosts were last brought to; without it only the rollout counts. */
export async function prepareEffects(
  { lab, commit, uncommitted, again, renderers }: DeployTarget,
  deployed: string | null,
): Promise<(rollout: Rollout) => readonly LabEffect[]> {
  const read = (revision: string | null): Promise<Lab | null> =>
    revision === null ? Promise.resolve(null) : readLabAt({ ...again, revision }, renderers)
  const after = lab ?? (await read(commit))
  const before = deployed === commit && !uncommitted ? null : await read(deployed)
  return (rollout) => (after === null ? [] : listEffects({ before, after, rollout, renderers }))
}
