/** Gives the guests that an earlier release has created what a new guest gets: a boot that waits for its addresses. */
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import { reasonOf } from '../../failure.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { isDiskFull } from '../../hosts/state/readiness.ts'
import { installAddressWait } from '../../proxmox/guests/address-wait.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { defineOperation } from './define.ts'

/** Only a run that has other work does this, so that an upgrade alone changes no host. */
export const addressWait: OperationKind = {
  plan({ run, facts, hasWork }) {
    if (!hasWork) return []
    const reports = [...facts.values()].flatMap(({ guests = [] }) => guests)
    return Object.entries(run.target.guests ?? {}).flatMap(([host, { vmid, existing }]) => {
      const fact = facts.get(host)
      if (fact === undefined || (fact.waitsForAddresses ?? fact.isUncreated ?? fact.withoutSystemd) === true) return []
      const isCreated = existing !== true && reports.some((each) => each.vmid === vmid && each.wasCreatedHere === true)
      return isCreated && isSelectedByOnly(run, host) && !isDiskFull(fact) ? planInstallation(host) : []
    })
  },
}

function planInstallation(host: string): DeployOperation {
  return defineOperation('wait-for-addresses', host, {
    title: 'make its daemons wait for its addresses from the next boot, without a restart',
    done: 'its daemons wait for its addresses from the next boot',
    hosts: [host],
    when: 'after-rollout',
    duration: typicalTime('bookkeeping'),
    async run({ run }) {
      try {
        await installAddressWait(run.session, host)
        return {}
      } catch (error) {
        reportWarningsOnce(run, [`${reasonOf(error)}; the next deployment with a change tries again`])
        return 'tolerated-failure'
      }
    },
  })
}
