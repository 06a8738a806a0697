/** Follows the data on the guests' disks from run to run, whichever volumes it is on. */
import { firstDiskKey, secondDiskKey, type ClusterState } from './cluster-state.ts'
import type { DoomedVmids, ModelLab, ModelVmid } from './lab-model.ts'

/** The content of each disk that was ever deployed, by "VMID KEY". */
export type DiskData = Map<string, string>

function listAttachedData({ guests }: ClusterState): ReadonlyMap<string, string> {
  return new Map(
    [...guests].flatMap(([vmid, { settings, volumes }]) =>
      [firstDiskKey(vmid), secondDiskKey(vmid)].flatMap((key) => {
        const volume = settings[key]?.split(',')[0]
        return volume === undefined ? [] : [[`${vmid} ${key}`, volumes[volume] ?? 'no volume'] as const]
      }),
    ),
  )
}

/** Call it once `lab` is deployed. */
export function rememberDiskData(known: DiskData, lab: ModelLab, state: ClusterState): void {
  const attached = listAttachedData(state)
  for (const { vmid, hasSecondDisk } of lab.guests)
    for (const key of [firstDiskKey(vmid), ...(hasSecondDisk ? [secondDiskKey(vmid)] : [])])
      if (!known.has(`${vmid} ${key}`)) known.set(`${vmid} ${key}`, attached.get(`${vmid} ${key}`) ?? '')
}

/** Call it after `text` was appended to all volumes of the guest. */
export function writeDiskData(known: DiskData, vmid: ModelVmid, text: string): void {
  for (const [disk, content] of known) if (disk.startsWith(`${vmid} `)) known.set(disk, content + text)
}

/** Only a guest whose file has waived the backup may come back empty. */
export function forgetWaivedData(known: DiskData, doomed: DoomedVmids, { guests }: ClusterState): void {
  for (const [vmid, finalBackup] of doomed)
    if (!finalBackup && !guests.has(vmid))
      for (const key of [firstDiskKey(vmid), secondDiskKey(vmid)]) known.delete(`${vmid} ${key}`)
}

export function findEmptiedDisks(known: DiskData, state: ClusterState): readonly string[] {
  return [...listAttachedData(state)].flatMap(([disk, content]) =>
    (known.get(disk) ?? content) === content ? [] : [`guest ${disk} is an empty disk where the guest had data`],
  )
}
