/** Describes the edits that no step applies: lines that leave the lab but stay on the guest, and keys without a line. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, type GuestCreateOptions } from '../../renderer.ts'
import { adviseOnMovingDisk, suspendProtection } from '../../shared/formats/guest-commands.ts'
import { bootDiskSlot, diskKind, firstDiskKind, mountKind, tpmKind, tpmSlot } from '../../shared/guests/disks.ts'
import { describeGuestKeyWithoutArticle, formatGuestKey, parseGuestKey } from '../../shared/guests/keys.ts'
import type { GuestKeyKind } from '../../shared/guests/kind.ts'
import { macKind, nicKind } from '../../shared/guests/nics.ts'
import * as settings from '../../shared/guests/settings.ts'
import { isPermanentSubOption } from '../../shared/guests/sub-options.ts'
import { formatVendorData } from '../guests/guest-spec.ts'
import { resolveGuestStorage } from '../../shared/guests/storage-servers.ts'
import type { GuestChange } from './guest-pairs.ts'
import { isPlainLine } from './setting-effects.ts'
import { findFirstDiskMove } from './storage-move.ts'

export const ignored = defineEffect('edit-ignored', 'notice', 'Ignores a change to', 'guest')

type Sentences = readonly (string | false)[]

export function listIgnoredEdits(change: GuestChange): readonly string[] {
  const all = [listStorageEdits, listKeptLines, listCreationEdits].flatMap((list) => list(change))
  return all.filter((text) => text !== false)
}

function locateGuest({ next: { host } }: GuestChange) {
  return { tool: host.guest.type === 'vm' ? 'qm' : 'pct', vmid: host.guest.vmid } as const
}

/** The command may be run before or after the deployment. A "protection" that leaves the lab stays on the guest. */
function allowDespiteProtection(change: GuestChange, command: string): string {
  const after = change.next.lines.get('protection') === '1'
  const before = after || change.old.lines.get('protection') === '1'
  return suspendProtection(locateGuest(change), command, { before, after })
}

/** Another storage for any other disk is not ignored, but refused. */
function listStorageEdits(change: GuestChange): Sentences {
  const { name, old, next } = change
  const { type, create, lossMinutes } = next.host.guest
  const from = resolveGuestStorage(old.lab, old.host)
  const to = resolveGuestStorage(next.lab, next.host)
  const isNamed = old.host.guest.create.storage !== create.storage
  const move = (slot: string, target: string) =>
    adviseOnMovingDisk(locateGuest(change), slot, target, (command) => allowDespiteProtection(change, command))
  const sentences: string[] = []
  const stays = `The disk of ${name} stays on ${from}`
  const isLeft = from !== to && findFirstDiskMove(change) === null
  if (isLeft && isNamed)
    sentences.push(`${stays}, unless you ${move(type === 'vm' ? bootDiskSlot(create) : 'rootfs', to)}`)
  else if (isLeft && lossMinutes !== undefined)
    sentences.push(`${stays}, which is no longer the default. Add "storage: ${from}" under "create".`)
  return sentences
}

const { memoryKind, coresKind, swapKind, featuresKind, startupKind, onbootKind } = settings
const keptKinds = [memoryKind, coresKind, swapKind, firstDiskKind, featuresKind, mountKind, startupKind]

function listKeptLines(change: GuestChange): Sentences {
  const { name, lines, next } = change
  // The first disk and the machine type have lines of two forms, of which one may replace the other.
  const remaining = [...next.lines.keys()].map((key) => parseGuestKey(key).kind)
  const isReplaced = (kind: GuestKeyKind) =>
    [firstDiskKind, settings.machineKind].includes(kind) && remaining.includes(kind)
  const removed = lines.filter((line) => line.next === undefined && !isReplaced(line.kind))
  const select = (...kinds: readonly GuestKeyKind[]) =>
    kinds.flatMap((kind) => removed.filter((line) => line.kind === kind))
  const ofRemainingNics = removed.filter(({ key, kind, name: id, owner }) =>
    kind === macKind
      ? next.lines.has(formatGuestKey(nicKind, id))
      : isPermanentSubOption(key) && next.lines.has(owner!.key),
  )
  const unmanaged = [...select(...keptKinds), ...ofRemainingNics].map(({ key }) => describeGuestKeyWithoutArticle(key))
  const disks = select(diskKind, tpmKind).map((line) => line.name || tpmSlot)
  const deletable = [...removed.filter(isPlainLine).map(({ kind, key }) => kind.proxmoxKeys[0] ?? key), ...disks]
  const { tool, vmid } = locateGuest(change)
  const remove = `${tool} set ${vmid} --delete ${deletable.join(',')}`
  return [
    unmanaged.length > 0 &&
      `${name} keeps its ${unmanaged.join(', ')}. quorate no longer manages that, so change it in Proxmox VE if you have not yet.`,
    ...select(onbootKind).map(
      ({ old }) =>
        `${name} still ${old === '1' ? 'starts' : 'does not start'} with its node. To change that, write "boot: ${old !== '1'}".`,
    ),
    deletable.length > 0 &&
      `${name} keeps its ${deletable.join(', ')}. To remove that, run: ${disks.length === 0 ? remove : allowDespiteProtection(change, remove)}`,
  ]
}

function listCreationEdits(change: GuestChange): Sentences {
  const { name, next } = change
  const old = change.old.host.guest.create
  const { vmid, create } = next.host.guest
  const storage = resolveGuestStorage(next.lab, next.host)
  const differs = (...keys: readonly (keyof GuestCreateOptions)[]) =>
    keys.some((key) => !isDeepStrictEqual(old[key], create[key]))
  const isUefi = create.firmware === 'uefi'
  const hasOtherFirmware = isUefi !== (old.firmware === 'uefi')
  const efiDisk = `--efidisk0 ${settings.formatNewEfiDisk(create, storage)}`
  const slot = bootDiskSlot(create)
  const restore = `pct restore ${vmid} BACKUP --force 1 --storage ${storage} --unprivileged ${create.privileged === true ? 0 : 1}`
  const reattach = `qm set ${vmid} --delete ${bootDiskSlot(old)} && qm set ${vmid} --${slot} VOLUME --boot order=${slot}`
  return [
    create.existing === true
      ? differs('existing') && `With "existing: true", ${name} stays as it is, and is never created again.`
      : differs('template', 'image', 'imageDownload', 'iso', 'isoDownload', 'clone', 'existing') &&
        `A template or image is only used when ${name} is created. To start again from the new one, first deploy  destroy: ${name}  in its file, and then write a new VMID in place of "destroy".`,
    formatVendorData(change.old.lab, old) !== formatVendorData(next.lab, create) &&
      `cloud-init data is only used when ${name} is created. Deploy files to it with services/custom.yaml.`,
    hasOtherFirmware &&
      `${name} keeps its firmware, because its system may not boot with another. To change it, run: qm set ${vmid} --bios ${isUefi ? `ovmf ${efiDisk}` : 'seabios'}`,
    !hasOtherFirmware &&
      (old.secureBoot === true) !== (create.secureBoot === true) &&
      `${name} keeps its Secure Boot keys. To replace its EFI disk, and so its boot entries, run: qm set ${vmid} ${efiDisk}`,
    (old.privileged === true) !== (create.privileged === true) &&
      `${name} stays ${old.privileged === true ? 'privileged' : 'unprivileged'}. Changing that replaces all its disks with new ones on ${storage}, and loses its snapshots, its detached disks and any data that the backup leaves out. Shut it down, back it up, and run: ${allowDespiteProtection(change, restore)}`,
    old.idmap?.toSorted().join() !== create.idmap?.toSorted().join() &&
      `${name} keeps its lxc.idmap, because its files would change owners. Use the option "idmap" of a bind mount instead.`,
    bootDiskSlot(old) !== slot &&
      `The first disk of ${name} is not moved. Shut the VM down, and run: ${allowDespiteProtection(change, reattach)}`,
  ]
}
