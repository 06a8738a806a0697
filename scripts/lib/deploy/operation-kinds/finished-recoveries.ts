/** Records that restored and recreated guests are up to date, so that later changes to them count as drift again. */
import { typicalTime } from '../../rollout/typical-times.ts'
import { writeRecoveryRecords } from '../../hosts/client/recovery.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import { collectRecoveries } from '../../hosts/open-work/list.ts'

export const finishedRecoveries: OperationKind = {
  plan({ run: { target, only, without, progress }, facts }) {
    const recoveries = collectRecoveries(facts)
    if (recoveries.size === 0 || only.length > 0) return []
    return (target.guestOrder ?? []).flatMap(({ name, vmid, backup }) => {
      const { node, record } = recoveries.get(vmid) ?? {}
      const isBackedUp = backup !== undefined && progress.heldVmids?.includes(vmid) !== true
      const isFinished = record?.state === 'started' || (record?.state === 'empty' && isBackedUp)
      if (!isFinished || node == null || !facts.has(node) || without.includes(name)) return []
      return {
        kind: 'finish-recovery',
        subject: name,
        title: 'record that its recovery is finished',
        done: 'recorded that its recovery is finished',
        hosts: [],
        when: 'after-rollout',
        queue: 'recoveries',
        isRoutine: true,
        duration: typicalTime('bookkeeping'),
        run: ({ run }) => writeRecoveryRecords(run.session, node, [[vmid, { ...record, state: 'done' }]]),
      }
    })
  },
}
