/**
 * Finishes the resize of a container's disk whose volume has grown, but whose file system has not. "pct resize" refuses to
 * run again for the same size. host-script/grow-disk.sh writes the record.
 */
import { listAttachedDisks, describeDiskPlace, type GuestDisk } from '../../../bundle/guests/guest-disks.ts'
import { parseGuestVolume } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { runOrFail, type HostCommandRunner } from '../../../hosts/command-runner.ts'
import { formatResizeRecordPath } from '../../../hosts/state/volume-record.ts'
import type { GuestHardwareState } from '../hardware-state.ts'
import type { GuestDifference } from './difference.ts'
import script from './grow-file-systems.sh'

/** Leaves out a volume that has not grown itself, or that the container no longer has. */
export function listUnfinishedResizes({ actual, resizes }: GuestHardwareState): readonly GuestDisk[] {
  return listAttachedDisks(actual).filter(({ source, sizeBytes }) => {
    const size = resizes.get(source)
    return size !== undefined && sizeBytes >= parseGuestVolume(`size=${size}`).sizeBytes
  })
}

export function describeUnfinishedResizes(guest: GuestHardwareState): readonly GuestDifference[] {
  const { name, node, vmid } = guest
  const retry = `"quorate deploy --apply" tries again, and checks the file system first if ${name} is shut down`
  const byHand = `if you have grown it with another tool, run on ${node}: rm ${formatResizeRecordPath(vmid)}`
  return listUnfinishedResizes(guest).map(({ place }) => ({
    what: `${describeDiskPlace(place)} of ${name} has grown, but its file system has not`,
    next: `${retry}; ${byHand}`,
  }))
}

/** Throws a FailureError if one of them cannot grow. */
export async function growFileSystems(commands: HostCommandRunner, guest: GuestHardwareState): Promise<void> {
  const { node, vmid } = guest
  const volumes = listUnfinishedResizes(guest).map(({ source }) => source)
  const argv = ['sh', '-c', script.text, 'grow-file-systems', formatResizeRecordPath(vmid), String(vmid), ...volumes]
  await runOrFail(commands, node, argv, 'another attempt')
}
