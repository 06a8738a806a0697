/** Runs the checks of a run's new guests before the first change. */
import type { GuestCreationPlan } from '../../../../../renderers/renderer.ts'
import { FailureError } from '../../../failure.ts'
import type { CollectedChecks } from '../../operations/checks.ts'
import { cacheQueries, createPveQueryRunner } from '../../proxmox/pvesh.ts'
import type { RolloutState } from '../../step/rollout-state.ts'
import type { ResumeInput } from '../operation-kind.ts'
import { findBackupPolicy, listCreationChecks } from '../../proxmox-guests/creation-checks.ts'

/** A problem that the steps may resolve is reported as unchecked. */
export async function checkNewGuests(
  { session, keepLease, createEmpty }: Pick<ResumeInput['run'], 'session' | 'keepLease' | 'createEmpty'>,
  state: Pick<RolloutState, 'facts' | 'target' | 'formation' | 'rollout'>,
  guests: ReadonlyMap<string, GuestCreationPlan>,
  checks: Pick<CollectedChecks, 'attempt' | 'addUnchecked'>,
): Promise<void> {
  const queries = cacheQueries(createPveQueryRunner(session))
  const mayResolve = mayChangeStorages(state)
  for (const [host, guest] of guests) {
    await keepLease?.()
    const all = listCreationChecks(queries, host, guest, state.facts, {
      ...findBackupPolicy(state.target, createEmpty, host),
      isOneOfMany: guests.size > 1,
    })
    for (const { check, needsStorage = false } of all)
      await checks.attempt(async () => {
        try {
          await check()
        } catch (error) {
          if (!(error instanceof FailureError)) throw error
          const { code, what } = error.failure
          if (!mayResolve || (!needsStorage && code !== 'command-failed')) throw error
          checks.addUnchecked(`${what}, but the steps may resolve that`)
        }
      })
  }
}

/** Any action may mount a share, start its server or download an image. */
function mayChangeStorages({ formation, rollout }: Pick<RolloutState, 'formation' | 'rollout'>): boolean {
  const writes = rollout.waves.flat().flatMap((step) => step.writes)
  const changesConfig = writes.some(({ changes }) => changes.some(({ path }) => path === '/etc/pve/storage.cfg'))
  return formation !== null || changesConfig || writes.some(({ acts }) => acts.length > 0)
}
