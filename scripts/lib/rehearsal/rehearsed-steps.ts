/** Decides from a rollout's steps whether machines are worth building for it. Pure. */
import { applicationRuntimePartId, parseApplicationPartId } from '../../../renderers/shared/model/application.ts'
import type { Rollout } from '../rollout/rollout.ts'

/** The steps of applications do not count, because a rehearsal starts no container. */
export function hasStepsToRehearse({ waves, makes = [] }: Pick<Rollout, 'waves' | 'makes'>): boolean {
  const isApplicationPart = (id: string) => id === applicationRuntimePartId || parseApplicationPartId(id) !== null
  return makes.length > 0 || waves.flat().some(({ part }) => !isApplicationPart(part))
}
