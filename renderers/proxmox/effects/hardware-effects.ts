/** Describes changes to a guest's hardware and `create.options`, and edits that quorate does not apply. */
import { defineEffect, type GuestCreateOptions, type LabEffect } from '../../renderer.ts'
import { adviseOnMovingDisk, suspendProtection } from '../../shared/formats/guest-commands.ts'
import { bootDiskSlot, tpmSlot } from '../../shared/guests/disks.ts'
import {
  describeGuestKey,
  deviceKinds,
  formatGuestLines,
  listGuestItems,
  parseGuestKey,
} from '../../shared/guests/keys.ts'
import type { GuestLine } from '../../shared/guests/kind.ts'
import { optionKind } from '../../shared/guests/options.ts'
import { cpuKind, formatNewEfiDisk, machineKind } from '../../shared/guests/settings.ts'
import type { GuestWithCreateOptions } from '../guests/guest-spec.ts'

const reconfigured = defineEffect('guest-hardware-changed', 'info', 'Changes the hardware of', 'guest')
const detached = defineEffect('guest-device-removed', 'notice', 'Removes a device from', 'guest')
const diskGrown = defineEffect('disk-grown', 'info', 'Adds disk space to', 'guest', false)
const excluded = defineEffect('disk-not-backed-up', 'notice', 'Stops backing up a disk of', 'guest')
const ignored = defineEffect('edit-ignored', 'notice', 'Ignores a change to', 'guest')

/** Returns sentences to append to the description of a new guest, or an empty string. */
export function describeNewHardware(create: GuestCreateOptions): string {
  const parts = [
    ...(create.firmware === 'uefi' ? [create.secureBoot === true ? 'UEFI with Secure Boot' : 'UEFI'] : []),
    ...listAddedDisks({}, create),
    ...listChanges({}, create),
    ...(create.idmap === undefined ? [] : [`the ID map ${create.idmap.join('; ')}`]),
  ]
  const privileged = create.privileged === true ? ' It is privileged, so its root user is root on the node.' : ''
  return `${parts.length === 0 ? '' : ` It gets ${parts.join(', ')}.`}${privileged}`
}

/** `storage` is the storage of the first disk. */
export function describeHardwareChanges(
  old: GuestCreateOptions,
  host: GuestWithCreateOptions,
  storage: string,
): readonly LabEffect[] {
  const { name, guest } = host
  const next = guest.create
  const changes = listChanges(old, next)
  const devices = formatGuestLines(next, deviceKinds)
  const removed = [...formatGuestLines(old, deviceKinds).keys()].flatMap((key) =>
    devices.has(key) ? [] : [describeGuestKey(key)],
  )
  return [
    ...(changes.length === 0 ? [] : [reconfigured(name, `${name} gets ${changes.join(', ')}.`)]),
    ...(removed.length === 0 ? [] : [detached(name, `${name} loses ${removed.join(', ')}. No data is deleted.`)]),
    ...describeDisks(name, old, next),
    ...[...listCreationEdits(old, host, storage), ...listKeptSettings(old, host)].map((text) => ignored(name, text)),
  ]
}

function listChanges(old: GuestCreateOptions, next: GuestCreateOptions): readonly string[] {
  const [oldDevices, devices] = [formatGuestLines(old, deviceKinds), formatGuestLines(next, deviceKinds)]
  const oldSettings = new Map(listSettings(old))
  return [
    ...listSettings(next).flatMap(([key, value]) =>
      oldSettings.get(key) === value ? [] : [key === 'description' ? 'a new description' : `${key}: ${value}`],
    ),
    ...[...devices].flatMap(([key, value]) =>
      oldDevices.get(key) === value ? [] : [`${describeGuestKey(key)}${describeProperties(key, value)}`],
    ),
  ]
}

/** Under Proxmox VE's keys. */
function listSettings(create: GuestCreateOptions): readonly GuestLine[] {
  const items = listGuestItems(create, [cpuKind, machineKind, optionKind])
  return items.map(({ kind, key, value = '' }) => [kind.proxmoxKeys[0] ?? key, value])
}

function describeProperties(key: string, value: string): string {
  const properties = value.split(',').slice(parseGuestKey(key).kind.isNamedAfterSource === true ? 1 : 0)
  return properties.length === 0 ? '' : ` (${properties.join(' ')})`
}

function listAddedDisks(old: GuestCreateOptions, next: GuestCreateOptions): readonly string[] {
  return [
    ...Object.entries(next.disks ?? {}).flatMap(([slot, { diskGiB }]) =>
      diskGiB > (old.disks?.[slot]?.diskGiB ?? 0) ? [`${diskGiB} GiB in ${slot}`] : [],
    ),
    ...(next.tpm === true && old.tpm !== true ? ['a TPM'] : []),
  ]
}

function describeDisks(name: string, old: GuestCreateOptions, next: GuestCreateOptions): readonly LabEffect[] {
  const disks = Object.entries(next.disks ?? {})
  const added = listAddedDisks(old, next)
  const backups = disks.flatMap(([slot, { backup = true }]) => {
    const previous = old.disks?.[slot]
    if (previous === undefined || (previous.backup ?? true) === backup) return []
    return backup
      ? [reconfigured(name, `Backups of ${name} include ${slot}.`)]
      : [excluded(name, `Backups of ${name} no longer include ${slot}.`)]
  })
  const detail = `${name} gets ${added.join(' and ')}. quorate never shrinks or removes a disk.`
  return [...(added.length === 0 ? [] : [diskGrown(name, detail)]), ...backups]
}

/** The command may be run before or after the deployment. A "protection" that leaves the lab stays on the guest. */
function allowDespiteProtection(old: GuestCreateOptions, { guest }: GuestWithCreateOptions, command: string): string {
  const [previous, next] = [old, guest.create].map((create) => formatGuestLines(create, [optionKind]).get('protection'))
  const protection = { before: previous === '1' || next === '1', after: next === '1' }
  return suspendProtection({ tool: guest.type === 'vm' ? 'qm' : 'pct', vmid: guest.vmid }, command, protection)
}

function listCreationEdits(old: GuestCreateOptions, host: GuestWithCreateOptions, storage: string): readonly string[] {
  const { name, guest } = host
  const { type, vmid, create } = guest
  const isUefi = create.firmware === 'uefi'
  const hasOtherFirmware = isUefi !== (old.firmware === 'uefi')
  const efiDisk = `--efidisk0 ${formatNewEfiDisk(create, storage)}`
  const slot = bootDiskSlot(create)
  const restore = `pct restore ${vmid} BACKUP --force 1 --storage ${storage} --unprivileged ${create.privileged === true ? 0 : 1}`
  const reattach = `qm set ${vmid} --delete ${bootDiskSlot(old)} && qm set ${vmid} --${slot} VOLUME --boot order=${slot}`
  return [
    hasOtherFirmware &&
      `${name} keeps its firmware, because its system may not boot with another. To change it, run: qm set ${vmid} --bios ${isUefi ? `ovmf ${efiDisk}` : 'seabios'}`,
    !hasOtherFirmware &&
      (old.secureBoot === true) !== (create.secureBoot === true) &&
      `${name} keeps its Secure Boot keys. To replace its EFI disk, and so its boot entries, run: qm set ${vmid} ${efiDisk}`,
    (old.privileged === true) !== (create.privileged === true) &&
      `${name} stays ${old.privileged === true ? 'privileged' : 'unprivileged'}. Changing that replaces all its disks with new ones on ${storage}, and loses its snapshots, its detached disks and any data that the backup leaves out. Shut it down, back it up, and run: ${allowDespiteProtection(old, host, restore)}`,
    old.idmap?.toSorted().join() !== create.idmap?.toSorted().join() &&
      `${name} keeps its lxc.idmap, because its files would change owners. Use the option "idmap" of a bind mount instead.`,
    bootDiskSlot(old) !== slot &&
      `The first disk of ${name} is not moved. Shut the VM down, and run: ${allowDespiteProtection(old, host, reattach)}`,
    ...Object.entries({ ...create.disks, ...create.mounts }).map(([disk, { storage: target }]) => {
      const previous = old.disks?.[disk] ?? old.mounts?.[disk]
      if (previous === undefined || target === undefined || target === (previous.storage ?? storage)) return false
      const move =
        type === 'vm'
          ? adviseOnMovingDisk({ tool: 'qm', vmid }, disk, target)
          : adviseOnMovingDisk({ tool: 'pct', vmid }, 'mpN', target)
      return `The disk ${disk} of ${name} is not moved. Before the deployment, ${move}`
    }),
  ].filter((text) => text !== false)
}

function listKeptSettings(old: GuestCreateOptions, host: GuestWithCreateOptions): readonly string[] {
  const { name, guest } = host
  const { type, vmid, create } = guest
  const settings = new Map(listSettings(create))
  const disks = [
    ...Object.keys(old.disks ?? {}).filter((slot) => create.disks?.[slot] === undefined),
    ...(old.tpm === true && create.tpm !== true ? [tpmSlot] : []),
  ]
  const kept = [...listSettings(old).flatMap(([key]) => (settings.has(key) ? [] : [key])), ...disks]
  if (kept.length === 0) return []
  const remove = `${type === 'vm' ? 'qm' : 'pct'} set ${vmid} --delete ${kept.join(',')}`
  const command = disks.length === 0 ? remove : allowDespiteProtection(old, host, remove)
  return [`${name} keeps its ${kept.join(', ')}. To remove that, run: ${command}`]
}
