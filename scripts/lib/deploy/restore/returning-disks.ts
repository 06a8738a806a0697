/** Puts the disks of a destroyed guest where the lab wants them now, because its storages may have changed since. */
import { findOtherOwner, type GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { findDiskPlace, formatStorageKey } from '../../../../renderers/shared/guests/disks.ts'
import { parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { listDisks } from '../../proxmox/restore-command.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { transferTime } from '../../rollout/typical-times.ts'
import type { RestoreContext } from './request.ts'
import type { RestoreOperation } from './restore-backup.ts'
import { readGuestConfig } from './restore-volumes.ts'

type Config = readonly GuestConfigSetting[]

interface DiskMove {
  readonly slot: string
  readonly from: string
  readonly to: string
}

export interface DiskPlacement {
  /** That of the backup, with the storages that the disks will get. */
  readonly config: Config
  /** Set if all disks go to one storage, which is the only choice for a VM. */
  readonly storage: string | undefined
}

export async function placeReturningDisks(
  { commands, target }: RestoreContext,
  guest: OrderedGuest,
  config: Config,
): Promise<DiskPlacement> {
  const present = (await listNodeStorages(commands, guest.node)).map(({ id }) => id)
  const defined = findBundleFile(target.hosts[guest.node], '/etc/pve/storage.cfg')?.entries ?? {}
  const moves = listDiskMoves(target, guest, config, (id) => !present.includes(id) && !Object.hasOwn(defined, id))
  if (moves.length === 0) return { config, storage: undefined }
  if (guest.tool === 'qm') return { config, storage: target.guests?.[guest.name]?.storage }

  const moved = config.map((setting) => {
    const move = moves.find(({ slot }) => slot === setting.key)
    return move === undefined ? setting : { ...setting, value: setting.value.replace(`${move.from}:`, `${move.to}:`) }
  })
  return { config: moved, storage: undefined }
}

/** A disk stays on its storage, unless the lab names another one for it, or that storage `isGone`. Pure. */
function listDiskMoves(
  { guests }: LabRendering,
  { name, vmid }: OrderedGuest,
  config: Config,
  isGone: (storage: string) => boolean,
): readonly DiskMove[] {
  const { storage: defaultStorage, settings = [] } = guests?.[name] ?? {}
  const wanted = parseGuestLines(settings.join('\n'))
  const lines = new Map(config.map(({ key, value }) => [key, value]))

  return listDisks(config).flatMap((disk) => {
    const { key: slot, storage: from } = disk
    if (from === undefined || findOtherOwner(disk, vmid) !== undefined) return []
    const named = wanted.get(formatStorageKey(findDiskPlace(slot, disk, lines)))
    const to = named ?? (isGone(from) ? defaultStorage : undefined)
    return to === undefined || to === from ? [] : [{ slot, from, to }]
  })
}

/** For a VM whose disks were all restored to one storage. */
export function spreadDisks(guest: OrderedGuest): RestoreOperation {
  return {
    kind: 'move-restored-disks',
    title: "move its disks to the lab's storages",
    done: "moved its disks to the lab's storages",
    isRoutine: true,
    duration: transferTime('restore', guest.name),
    async run(context) {
      const config = (await readGuestConfig(context.commands, guest)) ?? []
      const moves = listDiskMoves(context.target, guest, config, () => false)
      for (const { slot, to } of moves) await new Cluster(context, guest.node).moveVmDisk(guest, slot, to)
      return moves.length === 0 ? 'nothing-to-do' : {}
    },
  }
}
