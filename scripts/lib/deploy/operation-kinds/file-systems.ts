/** Grows the file systems that an earlier resize has left at their old size. */
import type { OperationKind } from '../../engine/operation-kind.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import { reasonOf } from '../../failure.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import {
  describeUnfinishedResizes,
  growFileSystems,
  listUnfinishedResizes,
} from '../../proxmox/guests/unapplied/unfinished-resizes.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { defineOperation } from './define.ts'

/** The run continues after a failure, so that one disk cannot block all deployments. It remains drift. */
export const unfinishedResizes: OperationKind = {
  plan({ run: planned, facts }) {
    const guests = listGuestHardwareStates(facts, planned.target).filter(
      (guest) => guest.wanted.size > 0 && !guest.isUnfinished && listUnfinishedResizes(guest).length > 0,
    )
    return guests.flatMap((guest) => {
      const { name, node, host } = guest
      if (!facts.has(node) || ![name, host].some((each) => isSelectedByOnly(planned, each))) return []

      return defineOperation('grow-file-system', name, {
        title: 'grow its file system to the size of the disk',
        done: 'grew its file system to the size of the disk',
        // Packages and steps may need the space.
        when: 'before-rollout',
        // A node runs one task at a time.
        queue: `disks on ${node}`,
        duration: typicalTime('hostCommands'),
        run: ({ run }) =>
          growFileSystems(run.commands, guest).catch((error: unknown) => {
            const warnings = describeUnfinishedResizes(guest).map(
              ({ what, next }) => `${what}; ${reasonOf(error)}; ${next}`,
            )
            reportWarningsOnce(run, warnings)
            return 'tolerated-failure' as const
          }),
      })
    })
  },
}
