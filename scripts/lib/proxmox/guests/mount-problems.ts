/** Finds the mounts of a container that hide another one, or would. host-script/update-mounts.sh numbers new mounts. Pure. */
import { suspendProtection } from '../../../../renderers/shared/formats/guest-commands.ts'
import { normalizePath } from '../../../../renderers/shared/formats/normalize-path.ts'
import { parseGuestVolume } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { bindMountKind } from '../../../../renderers/shared/guests/devices.ts'
import { pendingRemovalKind } from '../../../../renderers/shared/guests/disks.ts'
import { formatGuestKey, listMountFolders, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import { isInsideFolder } from '../../../../renderers/shared/guests/nested-mounts.ts'
import { quoteShellWord } from '../../../../renderers/shared/quote-shell-word.ts'
import type { GuestHardwareState } from './hardware-state.ts'

export interface MountProblem {
  readonly place: string
  readonly what: string
  readonly next: string
  /** Set if the guest already has both mounts. */
  readonly isDrift?: true
  /** Set if the lab's mount cannot be added. */
  readonly isBlocking?: true
}

interface Mount {
  /** As in "mp3". */
  readonly number: number
  readonly folder: string
  readonly value: string
}

const slotNumbers = Array.from({ length: 256 }, (_, number) => number)

/** Covers only the mounts that stay, and only pairs of which the lab has at least one. */
export function findMountProblems(guest: GuestHardwareState): readonly MountProblem[] {
  const wanted = listMountFolders(guest.wanted)
  if (wanted.length === 0) return []

  const mounts = listStayingMounts(guest)
  const hidden = mounts.flatMap((outer) => describeHiddenMounts(guest, mounts, outer, wanted) ?? [])
  const added = wanted.filter((folder) => !mounts.some((mount) => mount.folder === folder))
  const unplaced = findMountWithoutSlot(guest, mounts, added)
  if (unplaced === null) return hidden

  const inner = listInnerMounts(mounts, unplaced)
  const what = `a mount at ${unplaced} in ${guest.name} would hide ${formatMounts(inner)}, because Proxmox VE mounts them in the order of their numbers, and no lower number is free`
  const next = `use another mount point, or make room and deploy again: ${adviseOnRenumbering(guest, inner, added.length)}`
  return [...hidden, { place: unplaced, what, next, isBlocking: true }]
}

/** The free slots in which a mount at `folder` neither hides another one nor is hidden, lowest first. */
export function listSuitableSlots(view: GuestLines, folder: string): readonly string[] {
  return listSuitableNumbers(view, listMounts(view), folder).map((number) => `mp${number}`)
}

export function containsMount(view: GuestLines, folder: string): boolean {
  return listInnerMounts(listMounts(view), folder).length > 0
}

function listMounts(view: GuestLines): readonly Mount[] {
  return slotNumbers.flatMap((number) => {
    const value = view.get(`mp${number}`)
    if (value === undefined) return []
    return { number, value, folder: normalizePath(parseGuestVolume(value).properties.get('mp') ?? '') }
  })
}

/** A disk that leaves the lab stays attached, but a bind mount is removed. */
function listStayingMounts({ actual, deployed, wanted }: GuestHardwareState): readonly Mount[] {
  return listMounts(actual).filter(({ folder, value }) => {
    const key = formatGuestKey(bindMountKind, folder)
    return parseGuestVolume(value).storage !== undefined || !deployed.has(key) || wanted.has(key)
  })
}

function listInnerMounts(mounts: readonly Mount[], folder: string): readonly Mount[] {
  return mounts.filter((mount) => isInsideFolder(mount.folder, folder))
}

function listSuitableNumbers(view: GuestLines, mounts: readonly Mount[], folder: string): readonly number[] {
  const follows = (number: number, other: Mount) => !isInsideFolder(folder, other.folder) || number > other.number
  const precedes = (number: number, other: Mount) => !isInsideFolder(other.folder, folder) || number < other.number
  const taken = new Set([...listTakenNumbers(view), ...mounts.map(({ number }) => number)])
  return slotNumbers.filter(
    (number) => !taken.has(number) && mounts.every((other) => follows(number, other) && precedes(number, other)),
  )
}

/** A slot stays taken until its deletion has been applied. */
function listTakenNumbers(view: GuestLines): readonly number[] {
  return slotNumbers.filter(
    (number) => view.has(`mp${number}`) || view.has(formatGuestKey(pendingRemovalKind, `mp${number}`)),
  )
}

/** Only a mount that contains existing ones can lack a slot. The one with the least choice goes first. */
function findMountWithoutSlot(
  { actual }: GuestHardwareState,
  mounts: readonly Mount[],
  added: readonly string[],
): string | null {
  const limit = (folder: string) => listInnerMounts(mounts, folder)[0]?.number ?? Infinity
  const outer = added.filter((folder) => limit(folder) < Infinity && !isLeavingMount(actual, folder)).toSorted()
  const placed = [...mounts]
  for (const folder of outer.toSorted((a, b) => limit(a) - limit(b))) {
    const [number] = listSuitableNumbers(actual, placed, folder)
    if (number === undefined) return folder
    placed.push({ number, folder, value: '' })
  }
  return null
}

/** A mount whose deletion is still pending gets its slot back. */
function isLeavingMount(view: GuestLines, folder: string): boolean {
  return [...view].some(([key, value]) => {
    const mountPoint = parseGuestKey(key).kind === pendingRemovalKind && parseGuestVolume(value).properties.get('mp')
    return typeof mountPoint === 'string' && normalizePath(mountPoint) === folder
  })
}

function describeHiddenMounts(
  guest: GuestHardwareState,
  mounts: readonly Mount[],
  outer: Mount,
  wanted: readonly string[],
): MountProblem | null {
  const earlier = mounts.filter(
    ({ number, folder }) => number < outer.number && [folder, outer.folder].some((each) => wanted.includes(each)),
  )
  const inner = listInnerMounts(earlier, outer.folder)
  const hidden = inner.length > 0 ? inner : earlier.filter(({ folder }) => folder === outer.folder)
  if (hidden.length === 0) return null

  const what = `in ${guest.name}, ${formatMounts([outer])} hides ${formatMounts(hidden)}, because Proxmox VE mounts them in the order of their numbers`
  const next =
    inner.length > 0
      ? `copy elsewhere what ${guest.name} has written to ${inner.map(({ folder }) => folder).join(', ')}, which will be covered; then, ${adviseOnRenumbering(guest, listInnerMounts(mounts, outer.folder), 0)}`
      : 'give one of them another mount point, or detach it, under Resources in the web interface'
  return { place: outer.folder, what, next, isDrift: true }
}

function formatMounts(mounts: readonly Mount[]): string {
  return mounts.map(({ number, folder }) => `mp${number} (${folder})`).join(', ')
}

/** Moves the mounts behind all others, and leaves `room` free numbers before them. A detached volume keeps its data. */
function adviseOnRenumbering(guest: GuestHardwareState, mounts: readonly Mount[], room: number): string {
  const { name, node, vmid, actual } = guest
  const first = Math.max(...listTakenNumbers(actual)) + 1 + room
  const deletion = `pct set ${vmid} --delete ${mounts.map(({ number }) => `mp${number}`).join(',')}`
  const options = mounts
    .toSorted((a, b) => a.folder.length - b.folder.length)
    .map(({ value }, index) => `--mp${first + index} ${quoteShellWord(value)}`)
  const protection = { before: actual.get('protection') === '1', after: true }
  const command = suspendProtection(guest, `${deletion} && pct set ${vmid} ${options.join(' ')}`, protection)
  return `while ${name} is shut down, run on ${node}: ${command}`
}
