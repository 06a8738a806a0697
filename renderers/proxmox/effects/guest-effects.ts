/** Describes guests that are created, changed, moved, renamed or no longer managed, and edits that have no effect. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, serviceDefinition, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import { adviseOnMovingDisk } from '../../shared/formats/guest-commands.ts'
import { bootDiskSlot } from '../../shared/guests/disks.ts'
import { listGuestNodeTies } from '../../shared/guests/node-ties.ts'
import { resolveGuestHardwareSpec, type GuestWithCreateOptions, type GuestHardwareSpec } from '../guests/guest-spec.ts'
import type { VmOrContainerHost } from '../guests/select-guests.ts'
import type { GuestBeforeAndAfter } from './guest-pairs.ts'
import { describeNewGuestSource, listIgnoredSourceEdits } from './source-effects.ts'
import { describeHardwareChanges, describeNewHardware } from './hardware-effects.ts'
import { describeOptionChanges } from './option-effects.ts'

const created = defineEffect('guest-created', 'info', 'Creates', 'guest', false)
const recreationBlocked = defineEffect('guest-created', 'notice', 'Cannot change the VMID or type of', 'guest', false)
const listed = defineEffect('guest-listed', 'info', 'Adds', 'guest')
const unmanaged = defineEffect('guest-unmanaged', 'notice', 'Stops managing', 'guest')
const resized = defineEffect('guest-resized', 'info', 'Resizes', 'guest')
const diskGrown = defineEffect('disk-grown', 'info', 'Adds disk space to', 'guest', false)
const readdressed = defineEffect('guest-readdressed', 'info', 'Changes the network of', 'guest')
const moved = defineEffect('guest-moved', 'info', 'Moves', 'guest', false)
const movedOffline = defineEffect('guest-moved', 'outage', 'Moves and restarts', 'guest', false)
const mayMove = defineEffect('guest-moved', 'notice', 'May move', 'guest', false)
const mayMoveOffline = defineEffect('guest-moved', 'outage', 'May move and restart', 'guest', false)
const moveBlocked = defineEffect('guest-moved', 'notice', 'Cannot move', 'guest', false)
const renamed = defineEffect('guest-renamed', 'info', 'Renames', 'guest', false)
const reused = defineEffect('guest-renamed', 'notice', 'Reuses the VMID of', 'guest', false)
const rebooted = defineEffect('guest-rebooted', 'outage', 'Reboots', 'guest')
const ignored = defineEffect('edit-ignored', 'notice', 'Ignores a change to', 'guest')

const restartSeconds = 60

export function describeGuestChangeImpact(
  before: Lab,
  after: Lab,
  { name, old, next }: GuestBeforeAndAfter,
): readonly LabEffect[] {
  if ((old === undefined || next === undefined) && isCreatedInBoth(before, after, name)) {
    const detail = `The deployment is refused if ${name} exists with its old VMID and type. To replace it, add a guest with another name, VMID and address.`
    return next === undefined ? [] : [recreationBlocked(name, detail)]
  }
  if (next === undefined)
    return [unmanaged(name, `${name} is no longer managed. It keeps running, with its disks and files.`)]
  const previous = old !== undefined && isCreated(old) ? ([before, old] as const) : null
  const options = isCreated(next) ? describeOptionChanges(previous, [after, next]) : []
  if (old === undefined)
    return [
      isCreated(next) && next.guest.create.existing !== true
        ? describeNew(after, next)
        : listed(name, `${name} must already exist.`),
      ...options,
    ]
  if (!isCreated(next)) return describeUnmanagedEdits(old, next)
  if (!isCreated(old)) return [listed(name, `quorate manages the settings of ${name} from now on.`), ...options]
  const shapes = [resolveGuestHardwareSpec(before, old), resolveGuestHardwareSpec(after, next)] as const
  return [
    ...describeRename(old, next),
    ...describeMove(after, old, next),
    ...describeSettings(next, ...shapes),
    ...describeCreationEdits(old, next, ...shapes),
    ...listIgnoredSourceEdits([before, old], [after, next]).map((detail) => ignored(next.name, detail)),
    ...describeHardwareChanges(old.guest.create, next, shapes[1].storage),
    ...options,
  ]
}

function isCreated(host: VmOrContainerHost): host is GuestWithCreateOptions {
  return host.guest.create !== undefined
}

function isCreatedInBoth(before: Lab, after: Lab, name: string): boolean {
  return [before, after].every(({ hosts }) => hosts[name]?.guest?.create !== undefined)
}

function guestTool({ guest }: VmOrContainerHost): 'pct' | 'qm' {
  return guest.type === 'vm' ? 'qm' : 'pct'
}

function describeNew(lab: Lab, host: GuestWithCreateOptions): LabEffect {
  const { type, vmid, node } = host.guest
  const { memoryMiB, diskGiB, storage } = resolveGuestHardwareSpec(lab, host)
  const disks = host.guest.create.clone === undefined ? `${memoryMiB} MiB of memory and ${diskGiB} GiB` : 'its disks'
  const size = `${disks} on ${storage}`
  return created(
    host.name,
    `${host.name} is created as ${type === 'vm' ? 'VM' : 'container'} ${vmid} on ${node}, with ${size}.${describeNewGuestSource(lab, host)}${describeNewHardware(host.guest.create)}`,
  )
}

function migrateCommand(host: VmOrContainerHost): string {
  const { type, vmid, node } = host.guest
  return `${guestTool(host)} migrate ${vmid} ${node} ${type === 'vm' ? '--online --with-local-disks' : '--restart'}`
}

/** Without "create", quorate does not change the guest's configuration on its node. */
function describeUnmanagedEdits(old: VmOrContainerHost, next: VmOrContainerHost): readonly LabEffect[] {
  const { name, guest } = next
  const rename = `${guestTool(next)} set ${guest.vmid} --${guest.type === 'vm' ? 'name' : 'hostname'} ${name}`
  const edits = [
    [old.guest.node !== guest.node, `is not moved. On ${old.guest.node}, run: ${migrateCommand(next)}`],
    [old.name !== name, `is not renamed. Run: quorate release ${old.name} --apply before the merge, and ${rename}`],
    [!isDeepStrictEqual(old.addresses, next.addresses), 'keeps its network settings. Change them in Proxmox VE.'],
  ] as const
  return [
    ...(isCreated(old)
      ? [unmanaged(name, `The settings of ${name} are no longer managed, and stay as they are.`)]
      : []),
    ...edits.flatMap(([differs, text]) => (differs ? [ignored(name, `${name} has no "create", so it ${text}`)] : [])),
  ]
}

function describeRename(old: GuestWithCreateOptions, next: GuestWithCreateOptions): readonly LabEffect[] {
  const { name, guest } = next
  if (old.name === name) return []
  const rename = isDeepStrictEqual(old.addresses, next.addresses)
    ? renamed(old.name, `${old.name} is renamed to ${name}. The new host name takes effect at its next start.`)
    : reused(old.name, `${name} has the VMID of ${old.name}, so that guest is renamed and keeps its data.`)
  if (guest.type === 'lxc' || guest.os === 'other' || guest.create.restart === false) return [rename]
  return [rename, rebooted(name, `${name} reboots to apply its new name, and keeps its SSH host keys.`, restartSeconds)]
}

function describeMove(lab: Lab, old: GuestWithCreateOptions, next: GuestWithCreateOptions): readonly LabEffect[] {
  const { name, guest } = next
  if (old.guest.node === guest.node) return []
  const route = `from ${old.guest.node} to ${guest.node} before the first step`
  const [tie] = listGuestNodeTies(old)
  if (tie !== undefined) {
    const remedy = tie.isMapped ? 'Shut it down first.' : 'Remove that in an earlier commit.'
    return [moveBlocked(name, `${name} cannot migrate to ${guest.node} while it uses ${tie.what}. ${remedy}`)]
  }
  const condition = old.guest.create.cpu === 'host' ? ' With "cpu: host", that needs equal processors.' : ''
  if (guest.type === 'lxc' && guest.create.restart === false)
    return [ignored(name, `${name} has "restart: false", so it is not moved. Run: ${migrateCommand(next)}`)]
  if (serviceDefinition(lab, 'corosync') === null) {
    const detail = `The lab has no services/corosync.yaml, so ${name} can move to ${guest.node} only if you have joined the nodes to a cluster by hand. Otherwise the deployment is refused.`
    return [guest.type === 'vm' ? mayMove(name, `${detail}${condition}`) : mayMoveOffline(name, detail, restartSeconds)]
  }
  if (guest.type === 'vm') return [moved(name, `${name} is live-migrated ${route}.${condition}`)]
  return [movedOffline(name, `${name} migrates ${route}. It is down while its disks are copied.`, restartSeconds)]
}

function describeSettings(
  { name, memoryMiB, guest }: GuestWithCreateOptions,
  old: GuestHardwareSpec,
  next: GuestHardwareSpec,
): readonly LabEffect[] {
  // A setting that is removed from the guest's file keeps its value on the guest.
  const sizes = [
    memoryMiB !== undefined && old.memoryMiB !== memoryMiB && `${memoryMiB} MiB of memory`,
    guest.create.cores !== undefined && old.cores !== next.cores && `${next.cores} CPU core(s)`,
    next.swapMiB !== null && old.swapMiB !== next.swapMiB && `${next.swapMiB} MiB of swap`,
  ].filter((size) => size !== false)
  const oldSize = (folder: string) => old.mounts.find((mount) => mount.folder === folder)?.diskGiB ?? 0
  const disks = [
    ...(next.diskGiB > old.diskGiB ? [`a disk of ${next.diskGiB} GiB`] : []),
    ...next.mounts.flatMap(({ folder, diskGiB }) => (diskGiB > oldSize(folder) ? [`${diskGiB} GiB at ${folder}`] : [])),
  ]
  const networks = next.nics.map(({ network, at }) => `${network} (${at.join(' ').replaceAll('=', ' ')})`).join(', ')
  const mayLackDrive = guest.type === 'vm' && (guest.create.image ?? guest.create.imageDownload) === undefined
  const condition = mayLackDrive ? ' Without a cloud-init drive it sets its own addresses, and is not rebooted.' : ''
  return [
    ...(sizes.length === 0 ? [] : [resized(name, `${name} gets ${sizes.join(' and ')}.`)]),
    ...(disks.length === 0
      ? []
      : [diskGrown(name, `${name} gets ${disks.join(' and ')}. Disks cannot be shrunk later.`)]),
    ...(isDeepStrictEqual(old.nics, next.nics)
      ? []
      : [readdressed(name, `${name} is connected to ${networks}.${condition}`)]),
  ]
}

function describeCreationEdits(
  previous: GuestWithCreateOptions,
  host: GuestWithCreateOptions,
  old: GuestHardwareSpec,
  next: GuestHardwareSpec,
): readonly LabEffect[] {
  const { name, guest } = host
  const { vmid, create } = guest
  const differs = (key: 'storage') => previous.guest.create[key] !== create[key]
  const slot = guest.type === 'vm' ? bootDiskSlot(create) : 'rootfs'
  const [oldFolders = [], folders = []] = [old, next].map(({ mounts }) => mounts.map(({ folder }) => folder))
  const dropped = [
    ...(previous.memoryMiB !== undefined && host.memoryMiB === undefined ? ['memory'] : []),
    ...(['cores', 'swapMiB', 'diskGiB', 'features'] as const)
      .filter((key) => previous.guest.create[key] !== undefined && create[key] === undefined)
      .map((key) => key.replace(/[GM]iB$/, '')),
    ...setDifference(oldFolders, folders).map((folder) => `disk at ${folder}`),
  ]
  const edits = [
    old.storage !== next.storage &&
      differs('storage') &&
      `The disk of ${name} stays on ${old.storage}, unless you ${adviseOnMovingDisk({ tool: guestTool(host), vmid }, slot, next.storage)}`,
    old.storage !== next.storage &&
      !differs('storage') &&
      guest.lossMinutes !== undefined &&
      `The disk of ${name} stays on ${old.storage}, which is no longer the default. Add "storage: ${old.storage}" under "create".`,
    dropped.length > 0 &&
      `${name} keeps its ${dropped.join(', ')}. quorate no longer manages that, so change it in Proxmox VE if you have not yet.`,
  ]
  return edits.flatMap((detail) => (detail === false ? [] : [ignored(name, detail)]))
}
