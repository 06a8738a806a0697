/** Attaches the volumes of the lab's detached disks again, before a step would create those disks empty. */
import { describeDiskPlace } from '../../bundle/guests/guest-disks.ts'
import { refused } from '../../failure.ts'
import { quoteShellWord } from '../../quote-shell-word.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { findDiskProblems } from '../../proxmox/guests/disk-problems.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'

export const attachDiskKind = 'attach-disk'

export const detachedDisks: OperationKind = {
  plan({ run: { progress }, facts, state }) {
    if (state === null) return []
    const changes = state.rollout.waves.flat().flatMap(({ writes }) => writes.flatMap((write) => write.changes))
    const paths = new Set(changes.map(({ path }) => path))
    if (paths.size === 0) return []
    const guests = listGuestHardwareStates(facts, state.target).filter(({ path }) => paths.has(path))
    return findDiskProblems(guests).flatMap(({ guest: { name, node, tool, vmid }, place, repair }) => {
      if (repair === undefined) return []
      const disk = `${repair.volume} again as ${describeDiskPlace(place)}`
      const operation: DeployOperation = {
        kind: attachDiskKind,
        subject: `${name} ${place}`,
        title: `attach ${disk}`,
        done: `attached ${disk}`,
        hosts: [name],
        when: 'before-rollout',
        // A node runs one task at a time.
        queue: `disks on ${node}`,
        needsFreshFacts: true,
        // The review covered the step that would have added the disk.
        supersedesReview: true,
        duration: typicalTime('hostCommands'),
        check() {
          if (facts.has(node) && !progress.operations.hasStarted(operation)) return
          const why = facts.has(node) ? 'is still detached' : `cannot be attached without ${node}`
          const next = `attach it on ${node}, and deploy again: ${tool} set ${vmid} ${repair.options[0]} ${quoteShellWord(tool === 'pct' ? `${repair.volume},mp=${place}` : repair.volume)}`
          throw refused('hardware-conflict', name, { what: `${describeDiskPlace(place)} of ${name} ${why}`, next })
        },
        run: ({ run }) =>
          new Cluster(run, node).configure(
            { node, tool, vmid },
            repair.options,
            `attaching ${repair.volume} to ${name}`,
          ),
      }
      return [operation]
    })
  },
}
