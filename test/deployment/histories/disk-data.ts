/** Follows the data on the guests' disks from run to run, whichever volumes it is on. */
import { firstDiskKey, secondDiskKey, type ClusterState } from './cluster-state.ts'
import type { ModelLab } from './lab-model.ts'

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

export function findEmptiedDisks(known: DiskData, state: ClusterState): readonly string[] {
  return [...listAttachedData(state)].flatMap(([disk, content]) =>
    (known.get(disk) ?? content) === content ? [] : [`guest ${disk} is an empty disk where the guest had data`],
  )
}
