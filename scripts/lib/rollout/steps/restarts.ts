/** Guests that a step starts anew: what that takes away, and what is left to a person. */
import type { Effect, Id, Restart } from '../../../../renderers/renderer.ts'
import { noWay } from '../refusal.ts'
import type { Refusal } from '../rollout.ts'
import type { Share } from './share.ts'
import type { World } from '../world.ts'

/** The share as it is carried out. `spared`: no guest is started anew now, whatever asks for it. */
export function sparing(share: Share, spared: boolean): Share {
  const settled = (effect: Effect): Effect => {
    const { restarts } = effect
    if (restarts === undefined || (!spared && restarts.byHand !== true)) return effect
    return { acts: [], interrupts: [], maxSeconds: 0, restarts: { ...restarts, byHand: true } }
  }
  return share.effects.some(({ restarts }) => restarts !== undefined)
    ? { ...share, effects: share.effects.map(settled) }
    : share
}

export function restartsIn(shares: readonly Share[]): readonly Restart[] {
  return shares.flatMap(({ effects }) => effects.flatMap(({ restarts }) => restarts ?? []))
}

/** Guests that are off for a while, by name. */
export function restarted(restarts: readonly Restart[]): readonly string[] {
  return restarts.flatMap(({ guest, byHand }) => (byHand === true ? [] : [guest]))
}

/** Restarts that are left to a person, although the guest would be unreachable until then. */
export function refusePostponed(step: {
  readonly service: string
  readonly part: string
  readonly restarts: readonly Restart[]
}): readonly Refusal[] {
  return step.restarts
    .filter(({ byHand, isRequired }) => byHand === true && isRequired === true)
    .map(({ guest }) => {
      const why = `${guest} moves to another network, and would be unreachable until its next restart`
      const manual = `deploy without --postpone-restarts, and without "restart: false" in guests/${guest}.yaml`
      return noWay(step.service, step.part, guest, why, manual)
    })
}

/** Everything that stands on them. */
export function standingOn({ members }: Pick<World, 'members'>, guests: readonly string[]): readonly Id[] {
  if (guests.length === 0) return []
  return members.flatMap(({ id, host, provides }) => (guests.includes(host) ? [id, ...provides] : []))
}

/** In words for a person. */
export function restartReason({ guest, brings, command, byHand }: Restart): string {
  return byHand === true
    ? `${guest} goes on as it runs: it gets ${brings} when it is started next (${command})`
    : `${guest} is restarted, with all that it runs: it gets ${brings} only when it starts`
}
