/**
 * A step whose hosts change in turn, as old and new do not understand each other: the others are stopped while one changes, or get what it needs
 * before it does.
 */
import { FailureError } from '../../failure.ts'
import type { Lockstep } from '../../rollout/rollout.ts'
import { allOf } from '../all-of.ts'
import { confirm } from './confirm.ts'
import type { Stage } from '../host/client/stage.ts'
import type { Job } from './job.ts'
import type { Tools } from './tools.ts'
import { activateGeneration, beginLockstep, prepareGeneration } from '../host/client/generation.ts'

/** Who changes before the others or after them, and the others. What that one ends as decides for all. */
export interface Turn {
  readonly chief: Stage
  readonly others: readonly Stage[]
  readonly isLast: boolean
}

/** Where nothing is written on the host in charge, the last one decides. */
export function turnOf({ stages }: Job, { inCharge, isLast = false }: Lockstep): Turn {
  const chief = stages.find(({ host }) => host === inCharge) ?? stages.at(-1)
  if (chief === undefined) throw new Error('a step that writes nothing has nobody who goes first')
  return { chief, others: stages.filter((stage) => stage !== chief), isLast }
}

/** Throws where a connection breaks: what a host did is not known then, and nobody may go on. */
export async function activateInTurn(
  { session }: Tools,
  { chief, others, isLast }: Turn,
  seconds: number,
): Promise<void> {
  const first = [chief, ...others].filter(({ inTurn }) => (inTurn?.first.length ?? 0) > 0)
  await allOf(first, (stage) => beginLockstep(session, stage, { seconds }))
  for (const stages of isLast ? [others, [chief]] : [[chief], others]) {
    await allOf(stages, (stage) => activateGeneration(session, stage, { seconds }))
  }
}

/**
 * The others are prepared: they wait for what the chief does, and without its word their units are stopped. Its confirmation is the
 * step's: whoever comes after a run that was killed finds it or does not, and brings the others to the same.
 */
export async function confirmInTurn(tools: Tools, { chief, others }: Turn): Promise<void> {
  const { session } = tools
  await allOf(others, (stage) => prepareGeneration(session, stage))
  await confirm(tools, chief)
  await allOf(others, (stage) =>
    confirm(tools, stage).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      session.renew(stage.host)
      return confirm(tools, stage)
    }),
  )
}
