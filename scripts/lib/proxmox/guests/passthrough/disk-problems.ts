/** Finds the reasons why a node cannot give its disks to a VM. Pure. */
import type { GuestPassthrough } from '../../../../../renderers/renderer.ts'
import type { NodeDevices } from './node-devices.ts'
import type { PassthroughProblem } from './passthrough-problems.ts'

/** `neighbours` are the lab's guests on the node, including this one. They may name one disk by different IDs. */
export function findDiskProblems(
  { vmid, disks: wanted = {} }: GuestPassthrough,
  neighbours: readonly GuestPassthrough[],
  { disks, used, attached }: NodeDevices,
): readonly PassthroughProblem[] {
  const planned = neighbours.flatMap((guest) =>
    Object.entries(guest.disks ?? {}).map(([slot, path]) => ({
      vmid: guest.vmid,
      slot,
      folder: disks.get(path) ?? path,
    })),
  )
  return Object.entries(wanted).flatMap(([slot, path]) => {
    const folder = disks.get(path)
    if (folder === undefined || /\/(?:dm-|zd|rbd)\d/.test(folder))
      return [
        {
          what: `there is no physical disk ${path}`,
          next: 'connect the disk, or use a name that "ls -l /dev/disk/by-id" lists on the node',
        },
      ]
    const overlaps = (other: string) => `${other}/`.startsWith(`${folder}/`) || folder.startsWith(`${other}/`)
    const isOwn = (each: (typeof planned)[number]) => each.vmid === vmid && each.slot === slot
    const otherUser = [...attached, ...planned].find((each) => overlaps(each.folder) && !isOwn(each))
    if (otherUser !== undefined)
      return [
        {
          what: `guest ${otherUser.vmid} has ${path} in ${otherUser.slot}`,
          next: 'choose another disk, or detach it there in an earlier commit',
        },
      ]
    // The node also sees the volume groups and arrays that the VM has created on its disk.
    if (attached.some((each) => isOwn(each) && each.folder === folder)) return []
    return used
      .filter(({ parents }) => overlaps(parents.join('/')))
      .map(({ name, use }) => ({
        what: `the node uses ${path}, because ${name} is ${use}`,
        next: "choose another disk; if the data is the VM's own, stop using it on the node, and hide a volume group with global_filter in /etc/lvm/lvm.conf",
      }))
  })
}
