/** Runs the checks of a run's new guests before the first change. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { asFailure } from '../../failure.ts'
import type { MergedRolloutStep } from '../../rollout/steps/merge-steps.ts'
import type { CollectedChecks } from '../../hosts/operations/checks.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { ResumeInput } from '../../engine/operation-kind.ts'
import {
  findBackupPolicy,
  listCreationChecks,
  startCreationQueries,
  type GuestCreationCheck,
  type GuestCreationQueries,
} from '../../proxmox/guests/creation-checks.ts'
import { refuseRejectedOptions } from './refuse-rejected-options.ts'

/** A problem that the steps may resolve is reported as unchecked. Returns the queries if every check has passed. */
export async function checkNewGuests(
  run: Pick<ResumeInput['run'], 'session' | 'clock' | 'keepLease' | 'createEmpty'>,
  state: Pick<RolloutState, 'facts' | 'target' | 'membershipPlan' | 'rollout'>,
  guests: ReadonlyMap<string, GuestCreationPlan>,
  checks: Pick<CollectedChecks, 'attempt' | 'addUnchecked'>,
): Promise<GuestCreationQueries | null> {
  const queries = startCreationQueries(run, [...guests.values()], state.facts)
  const mayResolve = mayChangeStorages(state, state.rollout.waves.flat())
  let havePassed = true
  for (const [host, guest] of guests) {
    await run.keepLease?.()
    const all = listCreationChecks(
      queries,
      host,
      guest,
      state.facts,
      findBackupPolicy(state.target, run.createEmpty, host),
    )
    const options: GuestCreationCheck = {
      check: () => refuseRejectedOptions(host, guest, parseGuestLines(guest.settings?.join('\n') ?? '')),
    }
    for (const { check, needsStorage = false } of [options, ...all])
      await checks.attempt(async () => {
        try {
          await check()
        } catch (error) {
          havePassed = false
          const { code, what } = asFailure(error).failure
          if (!mayResolve || (!needsStorage && code !== 'command-failed')) throw error
          checks.addUnchecked(`${what}, but the steps may resolve that`)
        }
      })
  }
  return havePassed ? queries : null
}

/** Any action may mount a share, start its server or download an image. */
export function mayChangeStorages(
  { membershipPlan }: Pick<RolloutState, 'membershipPlan'>,
  steps: readonly Pick<MergedRolloutStep, 'writes'>[],
): boolean {
  const writes = steps.flatMap((step) => step.writes)
  const changesConfig = writes.some(({ changes }) => changes.some(({ path }) => path === '/etc/pve/storage.cfg'))
  return membershipPlan !== null || changesConfig || writes.some(({ acts }) => acts.length > 0)
}
