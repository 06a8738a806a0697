/** Names the volumes that have outlived their guest. qm destroy succeeds although it could not delete one. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { reasonOf } from '../../failure.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { listStorageVolumes } from '../../proxmox/storages.ts'
import { listOwnVolumes, type DoomedGuest } from './doomed-guest.ts'

type Guest = Pick<DoomedGuest, 'node' | 'vmid' | 'config'>

/** `guest` has the configuration from before its destruction. */
export async function warnAboutLeftVolumes(run: DeploymentRun, name: string, guest: Guest): Promise<void> {
  const describe = (volume: string) =>
    `${name} is destroyed, but Proxmox VE could not delete ${volume}; to delete it, run on ${guest.node}: pvesm free ${volume}`
  const warnings = await listExistingVolumes(run.commands, guest).then(
    (volumes) => volumes.map(describe),
    (error: unknown) => [`${name} is destroyed, but it is not known whether its disks are gone: ${reasonOf(error)}`],
  )
  reportWarningsOnce(run, warnings)
}

/** The IDs of those of the guest's own volumes that their storages list. */
export async function listExistingVolumes(commands: PveQueryRunner, guest: Guest): Promise<readonly string[]> {
  const { node, vmid } = guest
  const volumes = listOwnVolumes(guest)

  const listed: string[] = []
  for (const storage of unique(volumes.flatMap((volume) => volume.storage ?? [])))
    listed.push(...(await listStorageVolumes(commands, node, storage, { vmid })).map(({ id }) => id))
  return volumes.map(({ source }) => source).filter((source) => listed.includes(source))
}
