/** What a change of a guest's settings involves: whether it is refused, needs a restart, and can be rolled back. */
import {
  noEffect,
  setDifference,
  type HostEffect,
  type PerHost,
  type RolloutTransition,
  type PartActivation,
  type RollbackScope,
} from '../../renderer.ts'
import type { ProxmoxSettings } from '../settings.ts'
import { parseGuestConfigPath, withWildcardNode } from '../../shared/guests/config-path.ts'
import { hasCloudInitDrive, firstDiskKind, mountKind, parseDiskSize } from '../../shared/guests/disks.ts'
import {
  describeGuestKeyWithoutArticle,
  isDiskKey,
  parseGuestKey,
  parseGuestLines,
  deviceKinds,
  isFirstDiskKey,
} from '../../shared/guests/keys.ts'
import { canHotplug, type GuestLines } from '../../shared/guests/kind.ts'
import {
  diffGuestIpAddresses,
  isNicMovedToOtherBridge,
  listNicKeys,
  describeRestartReasonOfChange,
  listRestartCandidates,
  canKeyNeedRestart,
  describeRestartReason,
  isRestartOptional,
} from '../../shared/guests/changes.ts'
import { nicKind } from '../../shared/guests/nics.ts'
import { unique, mapValues } from '../../shared/collections.ts'
import { listReplicaNodes } from '../../shared/guests/settings.ts'
import { defaultDiskGiB } from '../../shared/model/guest-create-options.ts'
import { guestHomeNode, guestConfigServicePartId, type ManagedPveGuestConfig } from './guest-settings.ts'

type GuestEntry = ProxmoxSettings['guests'][number]

export function guestConfigRolloutStrategy(
  before: PerHost<ProxmoxSettings>,
  after: PerHost<ProxmoxSettings>,
  live: Readonly<Record<string, readonly string[]>> = {},
): RolloutTransition {
  // The key omits the node, because a guest can migrate.
  const old = new Map(createdGuests(before).map((guest) => [withWildcardNode(guest.path), guest]))
  const oldNames = new Set([...old.values()].map(({ made }) => made))
  const findEffect = (previous: GuestEntry | undefined, current: GuestEntry) => {
    const lines = live[current.path]
    if (lines !== undefined) return observedChangeEffect(previous, current, lines)
    // A guest with a new VMID or type is either created or refused, so nothing restarts.
    if (previous === undefined) return oldNames.has(current.made) ? noEffect : null
    const isSame = previous.lines.join() === current.lines.join() && previous.path === current.path
    return isSame ? null : changeEffect(previous, current)
  }
  const effects = mapValues(after, (): Record<string, HostEffect> => ({}))
  let refusal = null
  for (const current of createdGuests(after)) {
    const previous = old.get(withWildcardNode(current.path))
    const effect = findEffect(previous, current)
    const ofNode = effects[guestHomeNode(current)]
    if (effect !== null && ofNode !== undefined) ofNode[guestConfigServicePartId(current)] = effect
    if (previous !== undefined) refusal ??= refuseShrinkingDisks(previous, current)
  }
  const rolling = { kind: 'rolling', effects } as const
  // A rollback leaves disks at their size.
  return refusal === null ? rolling : { kind: 'refuse', ...refusal, inRollback: rolling }
}

/** Reads the first node only, because all nodes have the same settings. */
function createdGuests(all: PerHost<ProxmoxSettings>): readonly GuestEntry[] {
  return (Object.values(all)[0]?.guests ?? []).filter(({ made }) => made !== undefined)
}

/** Proxmox VE cannot shrink a disk, and data that did not fit would be lost. */
function refuseShrinkingDisks(previous: GuestEntry, current: GuestEntry): { why: string; manual: string } | null {
  const old = diskSizesGiB(previous)
  for (const [disk, size] of diskSizesGiB(current)) {
    const oldSize = old.get(disk) ?? 0
    if (size >= oldSize) continue
    const why = `the ${describeGuestKeyWithoutArticle(disk)} of ${current.made} would shrink from ${oldSize} to ${size} GiB, but Proxmox VE cannot shrink disks`
    return { why, manual: `write  disk: ${oldSize}GiB  for that disk in guests/${current.made}.yaml` }
  }
  return null
}

function diskSizesGiB(guest: GuestEntry): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>()
  for (const [key, value] of parseConfig(guest)) {
    const [, size, unit] = /^(\d+)([GT])/.exec(value) ?? []
    if (size !== undefined && isDiskKey(key)) sizes.set(key, Number(size) * (unit === 'T' ? 1024 : 1))
  }
  return sizes
}

/** Restarts the guest only for settings that differ from the `live` ones, and that the guest reads. */
export function observedChangeEffect(
  previous: GuestEntry | undefined,
  current: GuestEntry,
  live: readonly string[],
): HostEffect {
  const old = parseConfig(previous ?? current)
  const next = parseConfig(current)
  // A VM gets its addresses from its cloud-init drive.
  const readsAddresses = !isVm(current) || live.some(hasCloudInitDrive)
  const actual = parseConfig({ lines: live })
  // Without that drive, nothing is pending once a NIC is unplugged (qemu-server 9.2.6, write_vm_config).
  const unplugsNics = !readsAddresses && !isNicMovedToOtherBridge(old, next) && canHotplug({ lines: actual }, 'network')
  const lines: string[] = []
  for (const [key, value] of actual) {
    const { kind } = parseGuestKey(key)
    const isNic = kind === nicKind
    // A new mount may contain a disk that the lab does not list.
    if (next.has(key) || kind === mountKind || (old.has(key) && !(unplugsNics && isNic)))
      lines.push(`${key}: ${isNic && !readsAddresses ? (next.get(key) ?? value) : value}`)
  }
  const { readdresses: _, ...effect } = changeEffect({ ...current, lines }, current)
  const readdresses = readsAddresses ? diffGuestIpAddresses(current.made ?? '', old, next) : null
  return readdresses === null ? effect : { ...effect, readdresses }
}

function changeEffect(previous: GuestEntry, current: GuestEntry): HostEffect {
  const old = parseConfig(previous)
  const next = parseConfig(current)
  const listReasons = (keys: readonly string[]) =>
    unique(keys.map((key) => describeRestartReasonOfChange(key, old, next)))
  const { restarts, ...effect } = planGuestRestartForChanges(current, listRestartCandidates(old, next), listReasons)
  const readdresses = diffGuestIpAddresses(current.made ?? '', old, next)
  // A VM's NIC moves to the other bridge immediately, but keeps its old address until the next boot.
  const required = isVm(current) && isNicMovedToOtherBridge(old, next) ? { isRequired: true as const } : {}
  return { ...effect, ...(restarts && { restarts: { ...restarts, ...required } }), ...(readdresses && { readdresses }) }
}

/**
 * `stopSeconds` is the time that a guest gets to shut down, before pct and qm kill it or give up. `bootSeconds` is the
 * time until the guest's services are back.
 */
const stopSeconds = 60
const bootSeconds = { lxc: 30, vm: 120 } as const

/**
 * Returns the restart that applies these keys, or `noEffect` if none is needed. The restart is only reported, and not
 * performed, if the guest has `restart: false` or if only the backup flag of a disk changes.
 */
export function planGuestRestartForChanges(
  guest: ManagedPveGuestConfig,
  keys: readonly string[],
  listReasons = (pending: readonly string[]) => pending.map(describeRestartReason),
): HostEffect {
  const { type } = parseGuestConfigPath(guest.path)!
  const lines = parseConfig(guest)
  const pendingKeys = keys.filter((key) => canKeyNeedRestart(key, { type, lines, options: guest.options ?? [] }))
  if (pendingKeys.length === 0) return noEffect
  return planRestart(guest, listReasons(pendingKeys), pendingKeys.every(isRestartOptional), lines)
}

/** A restart works with every DHCP client, and without a login. */
export function planLeaseRenewal(guest: ManagedPveGuestConfig): HostEffect {
  return planRestart(guest, ['its DHCP reservation'], false, parseConfig(guest))
}

function planRestart(
  guest: GuestEntry,
  reasons: readonly string[],
  isOptional: boolean,
  lines: GuestLines,
): HostEffect {
  const { type, vmid } = parseGuestConfigPath(guest.path)!
  const tool = type === 'lxc' ? 'pct' : 'qm'
  const isManual = guest.byHand === true || isOptional
  const timeout = Math.max(stopSeconds, Number(/down=(\d+)/.exec(lines.get('startup') ?? '')?.[1] ?? 0))
  return {
    acts: [{ run: [tool, 'reboot', String(vmid), ...(timeout > stopSeconds ? ['--timeout', String(timeout)] : [])] }],
    interrupts: [],
    maxSeconds: timeout + bootSeconds[type],
    restarts: {
      guest: guest.made ?? '',
      brings: reasons.join(', '),
      command: `${tool} reboot ${vmid}`,
      ...(isManual ? { byHand: true } : {}),
    },
  }
}

function isVm({ path }: GuestEntry): boolean {
  return parseGuestConfigPath(path)?.type === 'vm'
}

function parseConfig({ lines }: Pick<GuestEntry, 'lines'>): GuestLines {
  return parseGuestLines(lines.join('\n'))
}

/** Declares what a rollback can and cannot undo. */
export function guestConfigRollbackScope({ files, before, after }: PartActivation<ProxmoxSettings>): RollbackScope {
  const vmids = files.flatMap(({ path }) => parseGuestConfigPath(path)?.vmid ?? [])
  const irreversible = vmids.flatMap((vmid) => {
    const old = guestConfig(before, vmid)
    const next = guestConfig(after, vmid)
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
  const label = (key: string) => `${describeGuestKeyWithoutArticle(key)} of ${guest}`
  const changes: string[] = []
  for (const { key, kind } of keys) {
    if (kind.holdsData !== true) continue
    const previous = kind === firstDiskKind ? firstDisk : old.get(key)
    if (previous === undefined) changes.push(`the new ${label(key)}`)
    else if (parseDiskSize(next.get(key)) > parseDiskSize(previous)) changes.push(`the larger ${label(key)}`)
  }
  // A running container gets these at once, but loses them only at its next start.
  for (const { key, kind } of keys)
    if (kind.only === 'lxc' && deviceKinds.includes(kind) && !old.has(key))
      changes.push(`the new ${label(key)}, until its next start`)
  if (setDifference(listReplicaNodes(old), listReplicaNodes(next)).length > 0)
    changes.push(`the deletion of replicas of ${guest}`)
  if (listNicKeys(next).length < listNicKeys(old).length)
    changes.push(`the loss of the MAC address of a NIC of ${guest}`)
  return changes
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
