/** Decides how guests with `create` move from their old to their new settings. */
import { noEffect, type HostEffect, type PerHost, type RolloutTransition } from '../../renderer.ts'
import type { ProxmoxSettings } from '../settings.ts'
import { parseGuestConfigPath, wildcardNodeInGuestConfigPath } from '../../shared/guests/config-path.ts'
import { hasCloudInitDrive } from '../../shared/guests/disks.ts'
import { describeGuestKeyWithoutArticle, isDiskKey, parseGuestKey, parseGuestLines } from '../../shared/guests/keys.ts'
import { canHotplug, type GuestLines } from '../../shared/guests/kind.ts'
import { diffGuestIpAddresses, isNicMovedToOtherBridge } from '../../shared/guests/nic-changes.ts'
import { nicKind } from '../../shared/guests/nics.ts'
import { describeRestartReasonOfChange, listRestartCandidates } from '../../shared/guests/restarts.ts'
import { unique } from '../../shared/collections.ts'
import { guestHomeNode, guestConfigServicePartId } from './guest-part.ts'
import { planGuestRestartForChanges } from './guest-restart.ts'

export function guestConfigRolloutStrategy(
  before: PerHost<ProxmoxSettings>,
  after: PerHost<ProxmoxSettings>,
  live: Readonly<Record<string, readonly string[]>> = {},
): RolloutTransition {
  const old = new Map(createdGuests(before).map((guest) => [guestKey(guest), guest]))
  const oldNames = new Set([...old.values()].map(({ made }) => made))
  const pairs = createdGuests(after).flatMap((guest) => {
    const previous = old.get(guestKey(guest))
    return previous === undefined ? [] : [[previous, guest] as const]
  })
  const changed = createdGuests(after).flatMap((current) => {
    const [previous, lines] = [old.get(guestKey(current)), live[current.path]]
    if (lines !== undefined) return [{ current, effect: observedChangeEffect(previous, current, lines) }]
    // A guest with a new VMID or type is either created or refused, so nothing restarts.
    if (previous === undefined && oldNames.has(current.made)) return [{ current, effect: noEffect }]
    const isSame = previous?.lines.join() === current.lines.join() && previous.path === current.path
    return previous === undefined || isSame ? [] : [{ current, effect: changeEffect(previous, current) }]
  })
  const nodeEffects = (node: string) =>
    Object.fromEntries(
      changed.flatMap(({ current, effect }) =>
        guestHomeNode(current) === node ? [[guestConfigServicePartId(current), effect] as const] : [],
      ),
    )
  const effects = Object.fromEntries(Object.keys(after).map((node) => [node, nodeEffects(node)]))
  const rolling = { kind: 'rolling', effects } as const
  const shrinkRefusal = pairs.flatMap(([previous, current]) => refuseShrinkingDisks(previous, current))[0]
  // A rollback leaves disks at their size.
  return shrinkRefusal === undefined ? rolling : { ...shrinkRefusal, inRollback: rolling }
}

/** Restarts the guest only for settings that differ from the `live` ones, and that the guest reads. */
export function observedChangeEffect(
  previous: GuestEntry | undefined,
  current: GuestEntry,
  live: readonly string[],
): HostEffect {
  const [old, next] = [parseConfig(previous ?? current), parseConfig(current)]
  // A VM gets its addresses from its cloud-init drive.
  const readsAddresses = !isVm(current) || live.some(hasCloudInitDrive)
  const actual = parseConfig({ lines: live })
  // Without that drive, nothing is pending once a NIC is unplugged (qemu-server 9.2.6, write_vm_config).
  const unplugsNics =
    !readsAddresses &&
    !isNicMovedToOtherBridge(old, next) &&
    canHotplug({ type: 'vm', lines: actual, options: [] }, 'network')
  const lines = [...actual]
    .filter(([key]) => next.has(key) || (old.has(key) && !(unplugsNics && parseGuestKey(key).kind === nicKind)))
    .map(
      ([key, value]) =>
        `${key}: ${parseGuestKey(key).kind === nicKind && !readsAddresses ? (next.get(key) ?? value) : value}`,
    )
  const { readdresses: _, ...effect } = changeEffect({ ...current, lines }, current)
  const readdresses = readsAddresses ? diffGuestIpAddresses(current.made ?? '', old, next) : null
  return readdresses === null ? effect : { ...effect, readdresses }
}

function changeEffect(previous: GuestEntry, current: GuestEntry): HostEffect {
  const [old, next] = [parseConfig(previous), parseConfig(current)]
  const { restarts, ...effect } = planGuestRestartForChanges(current, listRestartCandidates(old, next), (keys) =>
    unique(keys.map((key) => describeRestartReasonOfChange(key, old, next))),
  )
  const readdresses = diffGuestIpAddresses(current.made ?? '', old, next)
  // A VM's NIC moves to the other bridge immediately, but keeps its old address until the next boot.
  const required = isVm(current) && isNicMovedToOtherBridge(old, next) ? { isRequired: true as const } : {}
  return {
    ...effect,
    ...(restarts === undefined ? {} : { restarts: { ...restarts, ...required } }),
    ...(readdresses === null ? {} : { readdresses }),
  }
}

type Refusal = Extract<RolloutTransition, { readonly kind: 'refuse' }>

/** Proxmox VE cannot shrink a disk, and data that did not fit would be lost. */
function refuseShrinkingDisks(previous: GuestEntry, current: GuestEntry): readonly Refusal[] {
  const old = diskSizesGiB(previous)
  return [...diskSizesGiB(current)].flatMap(([disk, size]): readonly Refusal[] => {
    const oldSize = old.get(disk) ?? 0
    if (size >= oldSize) return []
    const why = `the ${describeGuestKeyWithoutArticle(disk)} of ${current.made} would shrink from ${oldSize} to ${size} GiB, but Proxmox VE cannot shrink disks`
    return [{ kind: 'refuse', why, manual: `write  disk: ${oldSize}GiB  for that disk in guests/${current.made}.yaml` }]
  })
}

function isVm({ path }: GuestEntry): boolean {
  return parseGuestConfigPath(path)?.type === 'vm'
}

function parseConfig({ lines }: Pick<GuestEntry, 'lines'>): GuestLines {
  return parseGuestLines(lines.join('\n'))
}

type GuestEntry = ProxmoxSettings['guests'][number]

/** Reads the first node only, because all nodes have the same settings. */
function createdGuests(all: PerHost<ProxmoxSettings>): readonly GuestEntry[] {
  return (Object.values(all)[0]?.guests ?? []).filter(({ made }) => made !== undefined)
}

/** The key omits the node, because a guest can migrate. */
function guestKey({ path }: GuestEntry): string {
  return wildcardNodeInGuestConfigPath(path)
}

function diskSizesGiB(guest: GuestEntry): ReadonlyMap<string, number> {
  return new Map(
    [...parseConfig(guest)].flatMap(([key, value]) => {
      const [, size, unit] = /^(\d+)([GT])/.exec(value) ?? []
      return size === undefined || !isDiskKey(key) ? [] : [[key, Number(size) * (unit === 'T' ? 1024 : 1)] as const]
    }),
  )
}
