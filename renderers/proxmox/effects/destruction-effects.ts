/** Describes the guests that a change destroys, and those that it brings back. */
import { defineEffect, type Lab, type LabEffect } from '../../renderer.ts'
import { getOwn } from '../../shared/collections.ts'
import { bootDiskSlot } from '../../shared/guests/disks.ts'
import type { GuestToDestroy } from '../../shared/model/lab.ts'
import { proxmoxService, type VmOrContainerHost } from '../definition.ts'
import { hasCreateOptions, resolveGuestHardwareSpec } from '../guests/guest-spec.ts'
import type { GuestBeforeAndAfter } from './guest-pairs.ts'

const destroyed = defineEffect('guest-destroyed', 'loss', 'Destroys', 'guest')
const destroyedForGood = defineEffect('guest-destroyed', 'loss', 'Irreversibly destroys', 'guest', false)
const notDestroyed = defineEffect('guest-destroyed', 'notice', 'Cannot destroy', 'guest')
const restored = defineEffect('guest-restored', 'info', 'Restores', 'guest', false)
const createdEmpty = defineEffect('guest-created', 'notice', 'Creates an empty', 'guest', false)
const notCreated = defineEffect('guest-created', 'notice', 'May be unable to create', 'guest', false)
const notRestored = defineEffect('guest-restored', 'notice', 'Cannot restore', 'guest', false)

export function describeDestructions(before: Lab, after: Lab): readonly LabEffect[] {
  const effects: LabEffect[] = []
  for (const entry of Object.values(after.guestsToDestroy ?? {})) {
    const earlier = findGuestToDestroy(before, entry.host)
    if (earlier?.finalBackup !== entry.finalBackup) effects.push(describeDestruction(before, after, entry))
  }
  return effects
}

/** Whether `describeDestructions` says all that happens to the guest. */
export function isDestroyed(after: Lab, { old, next }: GuestBeforeAndAfter): boolean {
  return next === undefined && old !== undefined && findGuestToDestroy(after, old) !== undefined
}

function findGuestToDestroy(lab: Lab, { name, guest }: VmOrContainerHost): GuestToDestroy | undefined {
  const entry = getOwn(lab.guestsToDestroy ?? {}, name)
  return entry?.host.guest.vmid === guest.vmid ? entry : undefined
}

function describeDestruction(before: Lab, after: Lab, { host, finalBackup }: GuestToDestroy): LabEffect {
  const { name, guest } = host
  const old = getOwn(before.hosts, name)
  const isInLab = old?.guest?.vmid === guest.vmid
  if (old?.guest != null && !isInLab)
    return notDestroyed(
      name,
      `${name} has VMID ${old.guest.vmid}, not ${guest.vmid}, so it only leaves the lab. To destroy it, keep  vmid: ${old.guest.vmid}  and write a new VMID in a later commit.`,
    )

  const label = `${name} (${guest.type === 'vm' ? 'VM' : 'container'} ${guest.vmid})`
  const disks = isInLab ? describeDisks(before, { ...old, guest: old.guest }) : describeDisks(after, host)
  const fate = `${isInLab ? label : `If it still exists, ${label}`} is shut down after the last step, and destroyed with its configuration and ${disks}.`

  if (!finalBackup)
    return destroyedForGood(name, `${fate} It has "finalBackup: false", so no backup is made, and its data is lost.`)
  const storage = proxmoxService(after)?.backups?.storage
  return destroyed(name, `${fate} It is first backed up to the storage ${storage}, and a revert restores that backup.`)
}

function describeDisks(lab: Lab, host: VmOrContainerHost): string {
  if (!hasCreateOptions(host)) return 'all its disks'

  const { type, create, lossMinutes } = host.guest
  const { storage, diskGiB } = resolveGuestHardwareSpec(lab, host)
  const isKnown = create.diskGiB !== undefined || (create.existing !== true && create.clone === undefined)
  const first = type === 'vm' ? bootDiskSlot(create) : 'rootfs'
  const disks = [isKnown ? `${first} (${diskGiB} GiB on ${storage})` : first]
  for (const [place, disk] of Object.entries({ ...create.disks, ...create.mounts }))
    disks.push(`${place} (${disk.diskGiB} GiB on ${disk.storage ?? storage})`)

  const hasForeignData = Object.keys({ ...create.bindMounts, ...create.nodeDisks }).length > 0
  const kept = hasForeignData ? `. Its ${type === 'vm' ? 'passed-through disks' : 'bind-mounted folders'} stay` : ''
  return `all its disks${lossMinutes === undefined ? '' : ' and their replicas'}: ${disks.join(', ')}${kept}`
}

/** For a guest that enters the lab with the VMID of another one, which an earlier commit has destroyed. */
export function describeReusedVmid({ guestsToDestroy = {} }: Lab, { name, guest }: VmOrContainerHost): LabEffect[] {
  const owner = Object.values(guestsToDestroy).find(({ host }) => host.guest.vmid === guest.vmid)?.host.name
  if (owner === undefined || owner === name || guest.create === undefined || guest.create.existing === true) return []

  const detail = `VMID ${guest.vmid} belonged to the destroyed guest ${owner}, so the deployment is refused while ${owner} has backups. Write the VMID that "quorate next vmid" prints.`
  return [notCreated(name, detail)]
}

/** For a guest that enters the lab. Null unless an earlier commit has destroyed it. */
export function describeReturn(before: Lab, host: VmOrContainerHost): LabEffect | null {
  const entry = findGuestToDestroy(before, host)
  if (entry === undefined) return null

  const { name, guest } = host
  if (entry.finalBackup)
    return restored(
      name,
      `${name} is restored from its final backup, with its data, MAC addresses, pool and permissions. If it exists, it stays as it is. Another image or template applies only with a new VMID.`,
    )

  const cause = `${name} was destroyed with "finalBackup: false"`
  if (guest.create !== undefined && guest.create.existing !== true)
    return createdEmpty(name, `${cause}, so it is created again without its data, and will be empty.`)
  return notRestored(name, `${cause}, and its file does not say how to create it. Create or restore it by hand first.`)
}
