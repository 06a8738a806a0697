/** Gives the cloud-init vendor files of existing VMs to the nodes that lack them, such as a node that has just joined. */
import { typicalTime } from '../../rollout/typical-times.ts'
import { writeMissingVendorFiles } from '../../proxmox/guests/create-guest.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'

export const vendorFiles: OperationKind = {
  plan({ state, hasWork }) {
    const guests = state?.target.guests ?? {}
    if (!hasWork || Object.values(guests).every(({ vendorData }) => vendorData === undefined)) return []
    return [
      {
        kind: 'vendor-files',
        subject: 'all nodes',
        title: 'copy missing cloud-init vendor files',
        done: 'copied missing cloud-init vendor files',
        hosts: [],
        when: 'after-rollout',
        isRoutine: true,
        duration: typicalTime('bookkeeping'),
        run: (context) => writeMissingVendorFiles(context.run.session, context.state.facts, guests),
      },
    ]
  },
}
