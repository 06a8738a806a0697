/** Records on each host what is deployed there, even if none of its files changed. */
import { typicalTime } from '../../rollout/typical-times.ts'
import type { OperationKind } from '../run/operation-kind.ts'
import { listVolumeRecordUpdates, planStoppedGuestRecords, recordGuestFiles } from '../run/record-guest-files.ts'
import { updateHostManifests } from '../run/record-manifests.ts'

export const hostRecords: OperationKind = {
  async plan({ run: planned, facts: inspected, state: expected, hasWork }) {
    const stoppedGuests = await planStoppedGuestRecords(planned, inspected)
    const isNeeded =
      hasWork ||
      stoppedGuests.length > 0 ||
      (expected !== null && listVolumeRecordUpdates(planned, expected).length > 0)
    if (!isNeeded) return []
    return [
      {
        kind: 'record-state',
        subject: 'all hosts',
        title: 'record what is deployed',
        done: 'recorded what is deployed',
        hosts: [],
        when: 'after-rollout',
        isRoutine: true,
        duration: typicalTime('bookkeeping'),
        async run({ run, state }) {
          const facts = await updateHostManifests(run, state)
          await recordGuestFiles(run, facts, [...stoppedGuests, ...listVolumeRecordUpdates(run, { ...state, facts })])
          return { update: (context) => ({ ...context, state: { ...context.state, facts } }) }
        },
      },
    ]
  },
}
