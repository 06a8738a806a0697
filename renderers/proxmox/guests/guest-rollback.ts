/** Declares what a rollback can and cannot undo after a change to a guest's settings. */
import type { PartActivation, RollbackScope } from '../../renderer.ts'
import { parseGuestConfigPath } from '../../shared/guests/config-path.ts'
import { firstDiskKind, parseDiskSize } from '../../shared/guests/disks.ts'
import {
  describeGuestKeyWithoutArticle,
  deviceKinds,
  isFirstDiskKey,
  parseGuestKey,
  parseGuestLines,
} from '../../shared/guests/keys.ts'
import type { GuestLines } from '../../shared/guests/kind.ts'
import { listNicKeys } from '../../shared/guests/nic-changes.ts'
import { listReplicaNodes } from '../../shared/guests/settings.ts'
import { defaultDiskGiB } from '../../shared/model/guest-create-options.ts'
import type { ProxmoxSettings } from '../settings.ts'

export function guestConfigRollbackScope({ files, before, after }: PartActivation<ProxmoxSettings>): RollbackScope {
  const vmids = files.flatMap(({ path }) => parseGuestConfigPath(path)?.vmid ?? [])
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
function irreversibleChanges(guest: string, old: GuestLines, next: GuestLines): readonly string[] {
  const keys = [...next.keys()].map(parseGuestKey)
  const firstDisk = [...old].find(([key]) => isFirstDiskKey(key))?.[1] ?? `${defaultDiskGiB}G`
  const disks = keys.flatMap(({ key, kind }) => {
    if (kind.holdsData !== true) return []
    const previous = kind === firstDiskKind ? firstDisk : old.get(key)
    const disk = `${describeGuestKeyWithoutArticle(key)} of ${guest}`
    if (previous === undefined) return [`the new ${disk}`]
    return parseDiskSize(next.get(key)) > parseDiskSize(previous) ? [`the larger ${disk}`] : []
  })
  // A running container gets these at once, but loses them only at its next start.
  const devices = keys
    .filter(({ key, kind }) => kind.only === 'lxc' && deviceKinds.includes(kind) && !old.has(key))
    .map(({ key }) => `the new ${describeGuestKeyWithoutArticle(key)} of ${guest}, until its next start`)
  const kept = listReplicaNodes(next)
  const dropped = listReplicaNodes(old).filter((node) => !kept.includes(node))
  return [
    ...disks,
    ...devices,
    ...(dropped.length === 0 ? [] : [`the deletion of replicas of ${guest}`]),
    ...(listNicKeys(next).length < listNicKeys(old).length ? [`the loss of the MAC address of a NIC of ${guest}`] : []),
  ]
}

/** Cached, because each guest is a separate step and a lab may have thousands of guests. */
const linesByVmid = new WeakMap<ProxmoxSettings, ReadonlyMap<number | undefined, readonly string[]>>()

function guestConfig(settings: ProxmoxSettings | null, vmid: number): GuestLines | null {
  if (settings === null) return null
  const index =
    linesByVmid.get(settings) ??
    new Map(settings.guests.map(({ path, lines }) => [parseGuestConfigPath(path)?.vmid, lines]))
  linesByVmid.set(settings, index)
  const lines = index.get(vmid)
  return lines === undefined ? null : parseGuestLines(lines.join('\n'))
}
