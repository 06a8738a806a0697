/** Records on each host what is deployed there, even if none of its files changed. */
import { typicalTime } from '../../rollout/typical-times.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import {
  listVolumeRecordUpdates,
  listUpdatesOfInspectedGuests,
  planStoppedGuestRecords,
  writeGuestRecords,
} from '../../engine/record-guest-files.ts'
import { updateHostManifests } from '../../engine/record-manifests.ts'

export const hostRecords: OperationKind = {
  async plan({ run: planned, facts: inspected, state: expected, hasWork }) {
    const stoppedGuests = await planStoppedGuestRecords(planned, inspected)
    const volumes = expected === null ? [] : listVolumeRecordUpdates(planned, expected)
    if (!hasWork && stoppedGuests.length + volumes.length === 0) return []
    const routine = { subject: 'all hosts', hosts: [], isRoutine: true, duration: typicalTime('bookkeeping') }
    // A run that fails or is killed records nothing afterwards.
    const urgent = volumes.filter(({ isUrgent }) => isUrgent)
    const recordVolumes: DeployOperation = {
      ...routine,
      kind: 'record-volumes',
      title: "record the guests' volumes",
      done: "recorded the guests' volumes",
      when: 'before-rollout',
      run: ({ run }) => writeGuestRecords(run, urgent),
    }
    return [
      ...(urgent.length === 0 ? [] : [recordVolumes]),
      {
        ...routine,
        kind: 'record-state',
        title: 'record what is deployed',
        done: 'recorded what is deployed',
        when: 'after-rollout',
        async run({ run, state }) {
          const facts = await updateHostManifests(run, state)
          await writeGuestRecords(run, [
            ...stoppedGuests,
            ...listVolumeRecordUpdates(run, { ...state, facts }),
            ...listUpdatesOfInspectedGuests(run, facts),
          ])
          return { update: (context) => ({ ...context, state: { ...context.state, facts } }) }
        },
      },
    ]
  },
}
