/** The commands that put a volume into the place of a disk of the lab. Pure. */
import { suspendProtection } from '../../../../../renderers/shared/formats/guest-commands.ts'
import { formatDiskKey, pendingRemovalKind, tpmSlot } from '../../../../../renderers/shared/guests/disks.ts'
import { formatGuestKey, isFirstDiskKey, parseGuestKey } from '../../../../../renderers/shared/guests/keys.ts'
import {
  listAttachedDisks,
  listLeavingDisks,
  listLabDiskKeys,
  type GuestDisk,
} from '../../../bundle/guests/guest-disks.ts'
import { quoteShellWord } from '../../../quote-shell-word.ts'
import type { GuestHardwareState } from './guest-state.ts'

/** The options of "qm set" or "pct set" that attach a disk. `slot` is its last one, which a container keeps if it is free. */
export function formatAttachOptions(
  { tool, actual, wanted, record }: GuestHardwareState,
  place: string,
  value: string,
  slot = 'mp0',
): readonly [key: string, value: string, ...boot: string[]] {
  if (tool === 'pct') {
    const slots = [slot, ...Array.from({ length: 256 }, (_, index) => `mp${index}`)]
    const used = [...listAttachedDisks(actual), ...listLeavingDisks(actual)].find((each) => each.place === place)
    return [
      `--${used?.slot ?? slots.find((each) => !actual.has(each) && !actual.has(formatGuestKey(pendingRemovalKind, each)))}`,
      value,
    ]
  }
  const [order, earlier] = [actual.get('boot'), record.boot].map((boot) =>
    /order=([^,]+)/.exec(boot ?? '')?.[1]?.split(';'),
  )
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
export function formatAttachCommand(
  guest: GuestHardwareState,
  place: string,
  disk: string | GuestDisk,
  from?: string,
): string {
  const { tool, vmid, actual, wanted } = guest
  const isMount = place.startsWith('/')
  const owner = formatDiskKey(place)
  const own =
    typeof disk === 'string' ? [] : disk.value.split(',').filter((each) => /^(?!size=|file=|volume=).*=/.test(each))
  const properties = [
    ...own,
    ...(isMount ? [`mp=${place}`] : []),
    ...(place === tpmSlot ? [`version=${wanted.get(owner)}`] : (wanted.get(owner)?.split(',').slice(1) ?? [])),
    ...[...wanted].flatMap(([key, value]) => {
      const option = parseGuestKey(key)
      return option.owner?.key === owner ? [`${option.name}=${value}`] : []
    }),
  ]
  const byName = new Map(properties.map((each) => [each.split('=')[0], each]))
  const value = [typeof disk === 'string' ? disk : disk.source, ...byName.values()].join(',')
  const isRemount = tool === 'pct' && from !== undefined
  const words = isRemount ? [`--${from}`, value] : formatAttachOptions(guest, place, value, from)
  const set = `${tool} set ${vmid}`
  const attach = `${set} ${words.map(quoteShellWord).join(' ')}`
  const command = from === undefined || isRemount ? attach : `${set} --delete ${from} && ${attach}`
  const isProtected = actual.get('protection') === '1' && (tool === 'pct' || from !== undefined)
  return suspendProtection(guest, command, { before: isProtected, after: true })
}
