/** Says what a deployment does about each disk of the lab whose volume is missing, moved, foreign or hidden. Pure. */
import { findOtherOwner, parseGuestVolume } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { bindMountKind } from '../../../../renderers/shared/guests/devices.ts'
import { formatStorageKey, formatDiskKey, tpmSlot } from '../../../../renderers/shared/guests/disks.ts'
import { formatGuestKey, isFirstDiskKey, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import {
  describeDiskPlace,
  listDetachedVolumes,
  listLabDiskKeys,
  listAttachedDisks,
  listLeavingDisks,
  type GuestDisk,
} from '../../bundle/guests/guest-disks.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { suspendProtection } from '../../../../renderers/shared/formats/guest-commands.ts'
import { quoteShellWord } from '../../../../renderers/shared/quote-shell-word.ts'
import { listGuestHardwareStates, type GuestHardwareState } from './hardware-state.ts'
import { locateDisk, type DiskLocation } from './locate-disk.ts'
import { containsMount, findMountProblems, listSuitableSlots } from './mount-problems.ts'

export interface DiskProblem {
  readonly guest: GuestHardwareState
  readonly place: string
  readonly what: string
  readonly next: string
  /** Set if it was done by hand to a disk that is deployed. */
  readonly isDrift?: boolean
  /** Set if a change to the guest could harm data, until a person has decided. */
  readonly isBlocking?: boolean
  /** Set if a deployment attaches the disk again, with these options of "qm set" or "pct set". */
  readonly repair?: { readonly volume: string; readonly options: readonly string[] }
}

type Finding = Omit<DiskProblem, 'guest' | 'place'>
type Found<Kind> = Extract<DiskLocation, { kind: Kind }>

type AttachOptions = readonly [key: string, value: string, ...boot: string[]]

interface LabDisk {
  readonly guest: GuestHardwareState
  readonly place: string
  /** Its key in the guest's view. */
  readonly key: string
  /** For example "the disk scsi1 of files". */
  readonly title: string
  readonly isDeployed: boolean
  /** NaN for a TPM state. */
  readonly wantedBytes: number
  /** The guest's view after the repairs of its earlier disks, which take slots and change the boot order. */
  readonly repaired: Map<string, string>
}

export function findDiskProblems(guests: readonly GuestHardwareState[]): readonly DiskProblem[] {
  const problems: DiskProblem[] = []
  for (const guest of guests.filter(({ isUnfinished }) => !isUnfinished)) {
    const deployed = listLabDiskKeys(guest.deployed, guest.tool)
    const repaired = new Map(guest.actual)
    for (const [place, key] of listLabDiskKeys(guest.wanted, guest.tool)) {
      const title = `${describeDiskPlace(place)} of ${guest.name}`
      const wantedBytes = parseGuestVolume(`size=${guest.wanted.get(key)}`).sizeBytes
      const lab = { guest, place, key, title, isDeployed: deployed.has(place), wantedBytes, repaired }
      for (const finding of describeLocation(lab, locateDisk(guest, place))) problems.push({ guest, place, ...finding })
    }
    for (const problem of findMountProblems(guest)) problems.push({ guest, ...problem })
  }
  return problems
}

/** The changes by hand to the volumes of deployed disks, as `drift` lists them. */
export interface DiskDrift extends Pick<DiskProblem, 'what' | 'next'> {
  readonly host: string
  readonly path: string
  /** --override is refused for this file until `next` is done. */
  readonly needsDecision: boolean
}

export function describeDiskDrift(...lab: Parameters<typeof listGuestHardwareStates>): readonly DiskDrift[] {
  const drift: DiskDrift[] = []
  for (const { guest, what, next, isDrift, isBlocking = false } of findDiskProblems(listGuestHardwareStates(...lab)))
    if (isDrift === true) drift.push({ host: guest.host, path: guest.path, what, next, needsDecision: isBlocking })
  return drift
}

function describeLocation(lab: LabDisk, found: DiskLocation): readonly Finding[] {
  const { guest, place, title, isDeployed } = lab
  switch (found.kind) {
    case 'attached':
      return describeOtherOwner(lab, found.disk)
    case 'replaced':
      return [...describeOtherOwner(lab, found.disk), describeReplacement(lab, found)]
    case 'outdated': {
      const what = `${title} was moved to ${found.disk.source}, but a pending change would attach ${found.earlier.source} again at the next start`
      const next = `discard that change, on ${guest.node}: ${guest.tool} set ${guest.vmid} --revert ${found.disk.slot}`
      return [{ what, next, isDrift: true, isBlocking: true }]
    }
    case 'detached':
      return [describeDetachedDisk(lab, found)]
    case 'elsewhere': {
      const { disk } = found
      if (!isDeployed && listLabDiskKeys(guest.wanted, guest.tool).has(disk.place)) return describeNewDisk(lab)
      const what = `${title} is now ${describeDiskPlace(disk.place)} (${disk.source})`
      const isBootDisk = guest.tool === 'qm' && isFirstDiskKey(lab.key)
      const edit = isBootDisk ? ` bootDisk: ${disk.place}  under "create"` : `${disk.place} instead of ${place}`
      const next = `write ${edit} in guests/${guest.name}.yaml, or put it back while ${guest.name} is shut down, on ${guest.node}: ${formatAttachCommand(lab, disk, disk.slot)}`
      return [{ what, next, isDrift: isDeployed, isBlocking: true }]
    }
    case 'missing':
      return isDeployed || found.candidates.length > 0 ? [describeMissingDisk(lab, found)] : describeNewDisk(lab)
    case 'new':
      return describeNewDisk(lab)
  }
}

/** An earlier release imported such a volume as a disk, and that lab still deploys. */
function describeOtherOwner({ guest, place, title, wantedBytes }: LabDisk, disk: GuestDisk): readonly Finding[] {
  const owner = findOtherOwner(disk, guest.vmid)
  if (owner === undefined) return []
  const storage = guest.wanted.get(formatStorageKey(place)) ?? disk.storage
  const what = `${title} is ${disk.source}, which belongs to guest ${owner}, so quorate neither enlarges nor moves it for ${guest.name}`
  const next = `remove that disk from guests/${guest.name}.yaml; it stays attached`
  return [{ what, next, isBlocking: wantedBytes > disk.sizeBytes || storage !== disk.storage }]
}

function describeReplacement(lab: LabDisk, { disk, earlier, movedTo }: Found<'replaced'>): Finding {
  const { guest, title, isDeployed, wantedBytes } = lab
  const where = movedTo === undefined ? 'detached, and so not backed up' : `now ${describeDiskPlace(movedTo.place)}`
  const undo =
    movedTo === undefined
      ? `to get it back, shut ${guest.name} down and run on ${guest.node}: ${formatAttachCommand(lab, earlier)}`
      : `to undo that, shut ${guest.name} down, detach both disks and attach each in its old place`
  // Growing the wrong volume cannot be undone.
  const isBlocking = disk.sizeBytes < Math.min(earlier.sizeBytes, wantedBytes)
  const keep = `to keep ${disk.source}, enlarge it by hand, or remove the disk from guests/${guest.name}.yaml for one deployment`
  const what = `${title} is now ${disk.source}; its deployed volume ${earlier.source} is ${where}`
  return { what, next: `${isBlocking ? keep : 'a deployment accepts that'}; ${undo}`, isDrift: isDeployed, isBlocking }
}

function describeDetachedDisk(lab: LabDisk, { disk, isPending }: Found<'detached'>): Finding {
  const { guest, place, title, isDeployed, repaired } = lab
  const { tool, actual, deployed } = guest
  const what = `${title} (${disk.source}) ${isPending ? 'will be detached at the next start' : 'is detached, and so not backed up'}`
  const bindMount = formatGuestKey(bindMountKind, place)
  const isTaken = tool === 'qm' ? actual.has(place) : actual.has(bindMount) && !deployed.has(bindMount)
  // In a running container, the disk would hide the mounts inside it.
  const isOuter = tool === 'pct' && !isPending && containsMount(actual, place)
  if (isTaken || isOuter || (tool === 'pct' && actual.get('protection') === '1')) {
    const first = isTaken ? `remove what is in its place, then ` : ''
    const next = `${first}${isOuter ? `shut ${guest.name} down and ` : ''}attach it on ${guest.node}: ${formatAttachCommand(lab, disk)}; or remove the disk from guests/${guest.name}.yaml`
    return { what, next, isDrift: isDeployed, isBlocking: true }
  }
  const options = formatAttachOptions({ ...guest, actual: repaired }, place, disk.value, disk.slot)
  repaired.set(options[0].slice(2), disk.value)
  if (options[3] !== undefined) repaired.set('boot', options[3])
  const alternative = isPending ? '' : adviseOnEmptyDisk(lab, disk)
  const next = `a deployment ${isDeployed ? 'with --override ' : ''}attaches it again${alternative}`
  return { what, next, isDrift: isDeployed, repair: { volume: disk.source, options } }
}

function describeMissingDisk(lab: LabDisk, { earlier, candidates }: Found<'missing'>): Finding {
  const { guest, key, title, isDeployed } = lab
  const attach = formatAttachCommand(lab, candidates.length === 1 ? (candidates[0] ?? '') : 'VOLUME')
  const recover =
    candidates.length === 0
      ? `if a storage still has its data, attach that volume on ${guest.node}: ${attach}; otherwise restore a backup under another VMID, and reassign the disk to ${guest.name}`
      : `if ${candidates.length === 1 ? '' : 'one of '}the detached ${candidates.join(', ')} has its data, attach it on ${guest.node}: ${attach}`
  const again = candidates.length === 0 && !isFirstDiskKey(key) ? ', and a later commit can add an empty one' : ''
  const what = `${title}${earlier === null ? '' : ` (${earlier.source})`} is no longer attached, and quorate does not replace it with an empty one`
  const next = `${recover}${adviseOnEmptyDisk(lab, earlier)}; or remove the disk from guests/${guest.name}.yaml${again}`
  return { what, next, isDrift: isDeployed, isBlocking: true }
}

function adviseOnEmptyDisk(lab: LabDisk, earlier: GuestDisk | null): string {
  const { guest, place, wantedBytes } = lab
  const storage = guest.wanted.get(formatStorageKey(place)) ?? earlier?.storage ?? guest.storage
  const command = formatAttachCommand(lab, `${storage ?? 'STORAGE'}:${wantedBytes / 2 ** 30 || 1}`)
  return `; for an empty disk instead, run on ${guest.node}: ${command}`
}

/** A first disk is never created. Any other gets a warning only if the user may expect earlier data on it. */
function describeNewDisk({ guest, place, key, title }: LabDisk): readonly Finding[] {
  const detached = listDetachedVolumes(guest.actual)
  if (isFirstDiskKey(key) || (detached.length === 0 && guest.record.disks[place] === undefined)) return []
  const next =
    detached.length === 0
      ? 'it has none of the data that the earlier disk in that place had'
      : `the detached ${detached.join(', ')} ${inflect(detached, 'stays', 'stay')} detached`
  return [{ what: `${title} is created empty`, next }]
}

/** The options of "qm set" or "pct set" that attach a disk. `slot` is its last one, which a container keeps if that still suits. */
function formatAttachOptions(guest: GuestHardwareState, place: string, value: string, slot = 'mp0'): AttachOptions {
  const { tool, actual, wanted, record } = guest
  if (tool === 'pct') {
    const slots = listSuitableSlots(actual, place)
    const used = [...listAttachedDisks(actual), ...listLeavingDisks(actual)].find((each) => each.place === place)
    return [`--${used?.slot ?? (slots.includes(slot) ? slot : (slots[0] ?? 'mpN'))}`, value]
  }
  const parseOrder = (boot: string | undefined) => /order=([^,]+)/.exec(boot ?? '')?.[1]?.split(';')
  const order = parseOrder(actual.get('boot'))
  const earlier = parseOrder(record.boot)
  const isFirstDisk = isFirstDiskKey(listLabDiskKeys(wanted, tool).get(place) ?? '')
  const position = earlier?.indexOf(place) ?? (isFirstDisk && actual.has('boot') ? 0 : -1)
  if (position < 0 || order?.includes(place) === true) return [`--${place}`, value]
  // Proxmox VE refuses a boot order with an empty slot.
  const others = (order ?? []).filter((each) => each !== slot)
  const index = others.findLastIndex((each) => earlier?.slice(0, position).includes(each)) + 1
  return [`--${place}`, value, '--boot', `order=${others.toSpliced(index, 0, place).join(';')}`]
}

/**
 * For an administrator. `disk` is a volume, "STORAGE:GIB" for a new one, or a disk that keeps its options. The lab's options
 * win. `from` is the slot that it leaves.
 */
function formatAttachCommand(lab: LabDisk, disk: string | GuestDisk, from?: string): string {
  const { guest, place } = lab
  const { tool, vmid, actual } = guest
  const value = formatDiskValue(lab, disk)
  const isRemount = tool === 'pct' && from !== undefined
  const words = isRemount ? [`--${from}`, value] : formatAttachOptions(guest, place, value, from)
  const set = `${tool} set ${vmid}`
  const attach = `${set} ${words.map(quoteShellWord).join(' ')}`
  const command = from === undefined || isRemount ? attach : `${set} --delete ${from} && ${attach}`
  const isProtected = actual.get('protection') === '1' && (tool === 'pct' || from !== undefined)
  return suspendProtection(guest, command, { before: isProtected, after: true })
}

function formatDiskValue({ guest: { wanted }, place }: LabDisk, disk: string | GuestDisk): string {
  const owner = formatDiskKey(place)
  const own = typeof disk === 'string' ? [] : disk.value.split(',')
  const properties = own.filter((each) => /^(?!size=|file=|volume=).*=/.test(each))
  if (place.startsWith('/')) properties.push(`mp=${place}`)
  if (place === tpmSlot) properties.push(`version=${wanted.get(owner)}`)
  else properties.push(...(wanted.get(owner)?.split(',').slice(1) ?? []))
  for (const [key, value] of wanted) {
    const option = parseGuestKey(key)
    if (option.owner?.key === owner) properties.push(`${option.name}=${value}`)
  }
  const byName = new Map(properties.map((each) => [each.split('=')[0], each]))
  return [typeof disk === 'string' ? disk : disk.source, ...byName.values()].join(',')
}
