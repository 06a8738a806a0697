/** Describes guests that are created, changed, moved, renamed, connected to other networks or no longer managed. */
import { formatGuestPlacement } from '../../shared/model/lab-effect.ts'
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, serviceDefinition, type Lab, type LabEffect } from '../../renderer.ts'
import {
  describeGuestSource,
  resolveGuestSource,
  getsCloudInitDrive,
  resolveGuestHardwareSpec,
  hasCreateOptions,
  type GuestWithCreateOptions,
} from '../guests/guest-spec.ts'
import { describeGatewayChanges } from '../guests/default-route.ts'
import { describeNicOrder, buildGuestNics, findDhcpNics } from '../guests/nics.ts'
import type { VmOrContainerHost } from '../definition.ts'
import { addedRemovedOrReaddressedNics } from '../../shared/guests/changes.ts'
import { formatNicId, macKind, nicKind } from '../../shared/guests/nics.ts'
import { observedChangeEffect } from '../guests/guest-transition.ts'
import { inflect, joinWithAnd } from '../../shared/words.ts'
import type { GuestNic } from '../../shared/guests/kind.ts'
import { compareGuests, type GuestBeforeAndAfter, type GuestChange } from './guest-pairs.ts'
import { ignored, listIgnoredEdits } from './ignored-edits.ts'
import { describeRisks, describeSettingChanges, describeSizeChanges, listNewHardware } from './setting-effects.ts'
import { describeNodeAccess } from './node-access-effects.ts'
import { describeStorageMove } from './storage-move.ts'
import { describeReturn } from './destruction-effects.ts'

const created = defineEffect('guest-created', 'info', 'Creates', 'guest', false)
const listed = defineEffect('guest-listed', 'info', 'Adds', 'guest')
const unmanaged = defineEffect('guest-unmanaged', 'notice', 'Stops managing', 'guest')
const moved = defineEffect('guest-moved', 'info', 'Moves', 'guest', false)
const movedOffline = defineEffect('guest-moved', 'outage', 'Moves and restarts', 'guest', false)
const mayMove = defineEffect('guest-moved', 'notice', 'May move', 'guest', false)
const mayMoveOffline = defineEffect('guest-moved', 'outage', 'May move and restart', 'guest', false)
const renamed = defineEffect('guest-renamed', 'info', 'Renames', 'guest', false)
const reused = defineEffect('guest-renamed', 'notice', 'Reuses the VMID of', 'guest', false)
const rebooted = defineEffect('guest-rebooted', 'outage', 'Reboots', 'guest')

const restartSeconds = 60

export function describeGuestChangeImpact(before: Lab, after: Lab, pair: GuestBeforeAndAfter): readonly LabEffect[] {
  const { name, old, next } = pair
  const isCreatedInBoth = [before, after].every(({ hosts }) => hosts[name]?.guest?.create !== undefined)
  // A new VMID or type is refused.
  if ((old === undefined || next === undefined) && isCreatedInBoth) return []
  if (next === undefined)
    return [unmanaged(name, `${name} is no longer managed. It keeps running, with its disks and files.`)]
  const returns = old === undefined ? describeReturn(before, next) : null
  const access = describeNodeAccess(before, old, next)
  if (returns !== null) return [returns, ...access]
  if (!hasCreateOptions(next))
    return old === undefined
      ? [listed(name, `${name} joins the lab, and must already exist.`)]
      : describeUnmanagedEdits(old, next)
  if (old === undefined || !hasCreateOptions(old)) {
    const detail =
      old === undefined
        ? `${name} joins the lab, and must already exist.`
        : `quorate manages the settings of ${name} from now on.`
    const isNew = old === undefined && next.guest.create.existing !== true
    return [isNew ? describeNew(after, next) : listed(name, detail), ...access, ...describeRisks(after, next)]
  }
  const change = compareGuests([before, old], [after, next])
  const reroutings = describeGatewayChanges(change.old, change.next)
  return [
    ...describeRename(old, next),
    ...describeMove(after, old, next, describeStorageMove(change)),
    ...describeSizeChanges(change),
    ...describeNicChanges(change, reroutings),
    ...reroutings,
    ...describeReservations(old, next),
    ...describeSettingChanges(change),
    ...listIgnoredEdits(change).map((detail) => ignored(name, detail)),
    ...access,
    ...describeRisks(after, next, change.lines),
  ]
}

function guestTool({ guest }: VmOrContainerHost): 'pct' | 'qm' {
  return guest.type === 'vm' ? 'qm' : 'pct'
}

function describeNew(lab: Lab, host: GuestWithCreateOptions): LabEffect {
  const { type, vmid, node, create } = host.guest
  const { memoryMiB, diskGiB, storage, nics } = resolveGuestHardwareSpec(lab, host)
  const disks = create.clone === undefined ? `${memoryMiB} MiB of memory and ${diskGiB} GiB` : 'its disks'
  const source = resolveGuestSource(lab, host)
  const hardware = listNewHardware(create)
  const sentences = [
    `${host.name} is created as ${type === 'vm' ? 'VM' : 'container'} ${formatGuestPlacement(vmid, node)}, with ${disks} on ${storage}.`,
    source.kind !== 'template' && `It is created ${describeGuestSource(source)}.`,
    create.cloudInit !== undefined && 'Its cloud-init data is readable on every node.',
    hardware.length > 0 && `It gets ${hardware.join(', ')}.`,
    nics.length > 1 && `Its NICs are in alphabetical order: ${describeNicOrder(nics)}.`,
  ]
  return created(host.name, sentences.filter(Boolean).join(' '))
}

function migrateCommand(host: VmOrContainerHost): string {
  const { type, vmid, node } = host.guest
  return `${guestTool(host)} migrate ${vmid} ${node} ${type === 'vm' ? '--online --with-local-disks' : '--restart'}`
}

/** Without "create", quorate does not change the guest's configuration on its node. */
function describeUnmanagedEdits(old: VmOrContainerHost, next: VmOrContainerHost): readonly LabEffect[] {
  const { name, guest } = next
  const rename = `${guestTool(next)} set ${guest.vmid} --${guest.type === 'vm' ? 'name' : 'hostname'} ${name}`
  const effects: LabEffect[] = []
  const ignore = (text: string) => effects.push(ignored(name, `${name} has no "create", so it ${text}`))
  if (hasCreateOptions(old))
    effects.push(unmanaged(name, `The settings of ${name} are no longer managed, and stay as they are.`))
  if (old.guest.node !== guest.node) ignore(`is not moved. On ${old.guest.node}, run: ${migrateCommand(next)}`)
  if (old.name !== name)
    ignore(`is not renamed. Run: quorate release ${old.name} --apply before the merge, and ${rename}`)
  const reservations = describeReservations(old, next)
  effects.push(...reservations)
  if (reservations.length === 0 && !isDeepStrictEqual(old.addresses, next.addresses))
    ignore('keeps its network settings. Change them in Proxmox VE.')
  return effects
}

function describeRename(old: GuestWithCreateOptions, next: GuestWithCreateOptions): readonly LabEffect[] {
  const { name } = next
  if (old.name === name) return []
  const when = next.guest.type === 'lxc' && next.guest.os !== 'other' ? 'at once' : 'at its next start'
  const rename = isDeepStrictEqual(old.addresses, next.addresses)
    ? renamed(old.name, `${old.name} is renamed to ${name}. The new host name takes effect ${when}.`)
    : reused(old.name, `${name} has the VMID of ${old.name}, so that guest is renamed and keeps its data.`)
  if (!isRebootedByRename(old, next)) return [rename]
  return [rename, rebooted(name, `${name} reboots to apply its new name, and keeps its SSH host keys.`, restartSeconds)]
}

function describeMove(
  lab: Lab,
  old: GuestWithCreateOptions,
  next: GuestWithCreateOptions,
  storages: string | null,
): readonly LabEffect[] {
  const { name, guest } = next
  if (old.guest.node === guest.node) return []
  const route = `from ${old.guest.node} to ${guest.node} before the first step`
  const disks = storages === null ? '' : ` ${storages}`
  const condition = old.guest.create.cpu === 'host' ? ' With "cpu: host", that needs equal processors.' : ''
  if (guest.type === 'lxc' && guest.create.restart === false)
    return [
      ignored(
        name,
        `${name} has "restart: false", so it is not moved. ${storages === null ? `Run: ${migrateCommand(next)}` : 'The deployment prints the command.'}`,
      ),
    ]
  if (serviceDefinition(lab, 'corosync') === null) {
    const detail = `The lab has no services/corosync.yaml, so ${name} can move to ${guest.node} only if you have joined the nodes to a cluster by hand. Otherwise the deployment is refused.${disks}`
    return [guest.type === 'vm' ? mayMove(name, `${detail}${condition}`) : mayMoveOffline(name, detail, restartSeconds)]
  }
  if (guest.type === 'vm') return [moved(name, `${name} is live-migrated ${route}.${condition}${disks}`)]
  return [
    movedOffline(name, `${name} migrates ${route}. It is down while its disks are copied.${disks}`, restartSeconds),
  ]
}

const readdressed = defineEffect('guest-readdressed', 'info', 'Changes the network of', 'guest')

const leaseKept = defineEffect('lease-outdated', 'notice', 'Outdates the DHCP lease of', 'guest')

/** The step says whether a guest reboots for its new address. */
function describeReservations(old: VmOrContainerHost, next: VmOrContainerHost): readonly LabEffect[] {
  const { name, guest } = next
  const oldNics = findDhcpNics(old) ?? {}

  return Object.entries(findDhcpNics(next) ?? {}).flatMap(([network, { address }]) => {
    const oldNic = oldNics[network]
    if (oldNic === undefined || address === undefined || oldNic.address === address) return []

    const change = `${name} gets ${address} by DHCP in "${network}".`
    if (guest.create !== undefined && guest.create.restart !== false) return [readdressed(name, change)]

    const reason = guest.create === undefined ? 'no "create"' : '"restart: false"'
    const kept = `It has ${reason}, so it keeps ${oldNic.address ?? 'its address'} until it renews its lease.`
    return [leaseKept(name, `${change} ${kept} After the deployment, run: ${guestTool(next)} reboot ${guest.vmid}`)]
  })
}

/** The host script gives the NICs of networks that go to those that come (guest-nics.sh). */
function describeNicChanges(change: GuestChange, reroutings: readonly LabEffect[]): readonly LabEffect[] {
  const { name, old, next, lines } = change
  const changed = lines.filter(({ kind }) => kind === nicKind)
  const macs = lines.filter((line) => line.kind === macKind && line.next !== undefined)
  if (changed.length + macs.length === 0) return []
  const nics = buildGuestNics(next.lab, next.host)
  const listMissing = (all: readonly GuestNic[], side: 'old' | 'next') =>
    all
      .filter((nic) => changed.some((line) => line.name === formatNicId(nic) && line[side] === undefined))
      .map((nic) => `${nic.network} on ${formatNicId(nic)}`)
  const coming = listMissing(nics, 'old')
  const oldNics = buildGuestNics(old.lab, old.host)
  const going = listMissing(oldNics, 'next')
  const findOld = (nic: GuestNic) =>
    oldNics.find((each) => formatNicId(each) === formatNicId(nic) && each.network === nic.network)
  const changedNics = nics.filter((nic) => changed.some((line) => line.name === formatNicId(nic)))
  const networks = changedNics
    .filter((nic) => findOld(nic) === undefined)
    .map(({ network, at }) => `${network} (${at.join(' ').replaceAll('=', ' ')})`)
    .join(', ')
  const which = inflect(going, 'that NIC', 'those NICs')
  const fate = coming.length === 0 ? `loses ${which}` : `reuses ${which} for ${coming.join(', ')}`
  const unread = describeUnreadAddresses(change)
  // That remark needs a sentence before it.
  const stated = unread === '' ? reroutings.map(({ detail }) => detail).join(' ') : ''
  const sentences = [
    networks !== '' && `${name} is connected to ${networks}.`,
    ...changedNics.map((nic) => describeNicEdit(name, findOld(nic), nic, stated)),
    going.length > 0 && `${name} is disconnected from ${going.join(', ')}, and ${fate}.`,
    coming.length > going.length && 'A new NIC gets the lowest free number, and the other NICs keep theirs.',
    ...macs.map((line) => `${name} gets the MAC address ${line.next} on ${line.name}.`),
    unread,
  ].filter(Boolean)
  return sentences.length === 0 ? [] : [readdressed(name, sentences.join(' '))]
}

const nicOptionLabels = { ip: 'address', gw: 'gateway', ip6: 'IPv6 address', gw6: 'IPv6 gateway', mtu: 'MTU' }

/** Names only the options that differ, except for the gateways that `stated` has. Empty for a new NIC. */
function describeNicEdit(name: string, old: GuestNic | undefined, next: GuestNic, stated: string): string {
  if (old === undefined) return ''
  const edits = Object.entries(nicOptionLabels).flatMap(([key, label]) => {
    const [from, to] = [old, next].map(({ at }) => at.find((option) => option.startsWith(`${key}=`))?.split('=')[1])
    if (from === to) return []
    if (key.startsWith('gw') && stated.includes(` ${to ?? from} in ${next.network}`)) return ''
    if (to === undefined) return `loses the ${label} ${from}`
    return `gets the ${label} ${to}${from === undefined ? '' : ` instead of ${from}`}`
  })
  if (edits.length === 0) return `${name} gets other settings for its NIC in ${next.network}.`
  const unstated = edits.filter(Boolean)
  return unstated.length === 0 ? '' : `${name} ${joinWithAnd(unstated)} in ${next.network}.`
}

/** The step says that a guest reboots. This asks what the step would do to the VM without a cloud-init drive. */
function describeUnreadAddresses({ old, next }: GuestChange): string {
  const { lab, host, config } = next
  const hasDrive = host.guest.type === 'lxc' || getsCloudInitDrive(host, resolveGuestSource(lab, host))
  if (hasDrive === true || addedRemovedOrReaddressedNics(old.lines, next.lines).length === 0) return ''
  const { restarts } = observedChangeEffect(old.config, config, old.config.lines)
  const start = 'Without a cloud-init drive it sets its own addresses'
  if ((restarts !== undefined && restarts.byHand !== true) || isRebootedByRename(old.host, host)) return `${start}.`
  const isPlanned = hasDrive === null && config.byHand !== true
  return `${start}, and ${isPlanned ? 'the deployment skips the reboot' : 'is not rebooted'}.`
}

function isRebootedByRename(old: GuestWithCreateOptions, { name, guest }: GuestWithCreateOptions): boolean {
  return old.name !== name && guest.type === 'vm' && guest.os !== 'other' && guest.create.restart !== false
}
