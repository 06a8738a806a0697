/** Declares what a rollback can and cannot undo after a change to a guest's settings. */
import type { PartActivation, RollbackScope } from '../../renderer.ts'
import { describeHardwareKey } from './hardware-lines.ts'
import type { ProxmoxSettings } from '../settings.ts'

const guestPath = /^\/etc\/pve\/nodes\/[^/]+\/(?:lxc|qemu-server)\/(\d+)\.conf$/

type GuestConfig = ReadonlyMap<string, string>

export function guestConfigRollbackScope({ files, before, after }: PartActivation<ProxmoxSettings>): RollbackScope {
  const vmids = files.flatMap(({ path }) => guestPath.exec(path)?.[1] ?? [])
  const irreversible = vmids.flatMap((vmid) => {
    const [old, next] = [guestConfig(before, vmid), guestConfig(after, vmid)]
    return old === null || next === null ? [] : irreversibleChanges(`guest ${vmid}`, old, next)
  })
  return vmids.length === 0 ? {} : { state: ['guests'], irreversible }
}

/**
 * Proxmox VE cannot shrink disks, and quorate never deletes them. Removing a replication job deletes its replicas, and
 * a NIC that is added again gets a new MAC address.
 */
function irreversibleChanges(guest: string, old: GuestConfig, next: GuestConfig): readonly string[] {
  const disks = [...next].flatMap(([key, value]) => {
    if (key !== 'disk' && !key.startsWith('mount/')) return []
    const disk = key === 'disk' ? 'disk' : `disk at ${key.slice('mount'.length)}`
    const previous = old.get(key)
    if (previous === undefined) return key === 'disk' ? [] : [`the new ${disk} of ${guest}`]
    return diskSize(previous) === diskSize(value) ? [] : [`the larger ${disk} of ${guest}`]
  })
  const kept = replicaNodes(next)
  const dropped = replicaNodes(old).filter((node) => !kept.includes(node))
  return [
    ...disks,
    ...irreversibleHardwareChanges(guest, old, next),
    ...(dropped.length === 0 ? [] : [`the deletion of replicas of ${guest}`]),
    ...(countNics(next) < countNics(old) ? [`the loss of the MAC address of a NIC of ${guest}`] : []),
  ]
}

/** A bind mount or device is added to a running container at once, but only removed at its next start. */
function irreversibleHardwareChanges(guest: string, old: GuestConfig, next: GuestConfig): readonly string[] {
  return [...next].flatMap(([key, value]) => {
    const previous = old.get(key)
    const name = describeHardwareKey(key).replace(/^the /, '')
    if (/^(?:bind|device)\//.test(key))
      return previous === undefined ? [`the new ${name} of ${guest}, until its next start`] : []
    if (!/^(?:disk|drive)\//.test(key)) return []
    if (previous === undefined) return key.startsWith('drive/') ? [`the new ${name} of ${guest}`] : []
    return diskSize(previous) === diskSize(value) ? [] : [`the larger ${name} of ${guest}`]
  })
}

function countNics(config: GuestConfig): number {
  return [...config.keys()].filter((key) => key.startsWith('card/')).length
}

/** Cached, because each guest is a separate step and a lab may have thousands of guests. */
const linesByVmid = new WeakMap<ProxmoxSettings, ReadonlyMap<string | undefined, readonly string[]>>()

function guestConfig(settings: ProxmoxSettings | null, vmid: string): GuestConfig | null {
  if (settings === null) return null
  const index =
    linesByVmid.get(settings) ?? new Map(settings.guests.map(({ path, lines }) => [guestPath.exec(path)?.[1], lines]))
  linesByVmid.set(settings, index)
  const pairs = index.get(vmid)?.map((line) => line.split(/: (.*)/, 2) as [string, string])
  return pairs === undefined ? null : new Map(pairs)
}

/** "8G,backup=1" → "8G". */
function diskSize(disk: string): string {
  return disk.replace(/,.*/, '')
}

/** The line is "copies: pve1,pve2 rate=…". */
function replicaNodes(config: GuestConfig): readonly string[] {
  return config.get('copies')?.split(' ')[0]?.split(',') ?? []
}
