/** Chooses the backup to restore a guest from. Changes nothing. */
import type { GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { refused, FailureError } from '../../failure.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import { createMissingKeyError, markBackupsWithoutKey } from '../../proxmox/backup-keys.ts'
import {
  findUnlistedStorages,
  listBackups,
  readBackupConfig,
  findGuestBackups,
  findRecordedBackup,
  selectBackupsByVmid,
  type BackupCatalog,
  type StoredBackup,
} from '../../proxmox/backups.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { RestoreContext } from './request.ts'

export interface ChosenBackup extends StoredBackup {
  readonly config: readonly GuestConfigSetting[]
}

type BackupSearch = Pick<
  RestoreContext,
  'commands' | 'nodes' | 'target' | 'backup' | 'beforeMs' | 'listEarlierNames'
> & {
  /** Set if `backup` is from a record, so that its storage may have another ID by now. */
  readonly onAnyStorage?: boolean
}

/** `offline` are the storages that cannot be online yet, because their server is missing too. */
export async function chooseBackup(
  search: BackupSearch,
  guest: OrderedGuest,
  offline: readonly string[],
): Promise<ChosenBackup> {
  const { commands, nodes, backup: wanted, beforeMs = Infinity } = search
  const asked = unique([guest.node, ...nodes])
  const catalog = await listBackups(commands, asked, [guest.vmid])
  const matching = selectBackupsByVmid(guest, catalog.backups).filter(({ createdAt }) => createdAt * 1000 < beforeMs)
  const candidates = await markBackupsWithoutKey(commands, matching[0]?.node ?? guest.node, matching)
  const requested =
    search.onAnyStorage === true ? findRecordedBackup(candidates, wanted) : candidates.find(({ id }) => id === wanted)
  if (requested !== undefined) {
    refuseMissingKey(guest, requested, candidates)
    return { ...requested, config: await readBackupConfig(commands, requested.node, requested.id) }
  }
  refuseUnreadableStorage(catalog, guest, candidates.length === 0 ? [] : offline)
  const [backup, ...older] = wanted === undefined ? await findGuestBackups(commands, guest, candidates, search) : []
  if (backup !== undefined) {
    refuseMissingKey(guest, backup, candidates)
    const config = await readConfigIfIntact(search, guest, backup, older)
    refuseShrunkenBackup(guest, backup, older)
    return { ...backup, config }
  }
  const unlisted = (await findUnlistedStorages(commands, catalog, asked)).map(({ why }) => why).join('; ')
  const doubt = unlisted === '' ? '' : `, as far as backups can be listed: ${unlisted}`
  const what = describeMissingBackup(search, guest) + doubt
  throw refused('backup-not-found', guest.name, { what, next: adviseOnMissingBackup(search, guest, catalog) })
}

function refuseUnreadableStorage(catalog: BackupCatalog, guest: OrderedGuest, ignored: readonly string[]): void {
  const { name, node, backup } = guest
  const unreadable = catalog.unreadable.filter(({ storage }) => !ignored.includes(storage ?? ''))
  const problems = unreadable.map((each) => `${each.node}: ${each.why}`)
  const isDefined = backup === undefined || catalog.storages.some(({ storage }) => storage === backup.storage)
  if (!isDefined) problems.push(`no node has the storage "${backup.storage}"`)
  if (problems.length === 0) return
  const fix = isDefined
    ? `mount the share or start its server, check "pvesm status" on ${node}, and run again`
    : `if the nodes were reinstalled, run "quorate rebuild", with --from if the lab does not define that storage; otherwise add or enable the storage and run again`
  const what = `not all backups of ${name} can be listed: ${problems.join('; ')}`
  throw refused('backup-storage-unreadable', name, { what, next: fix + offerAlternative(name, catalog.backups[0]) })
}

type MarkedBackup = StoredBackup & { readonly lacksKey: boolean }

function refuseMissingKey({ name }: OrderedGuest, backup: MarkedBackup, all: readonly MarkedBackup[]): void {
  const readable = all.find(({ lacksKey }) => !lacksKey)
  if (backup.lacksKey) throw createMissingKeyError(backup, name, offerAlternative(name, readable))
}

async function readConfigIfIntact(
  { commands }: BackupSearch,
  { name }: OrderedGuest,
  backup: StoredBackup,
  [previous]: readonly StoredBackup[],
): Promise<readonly GuestConfigSetting[]> {
  const result = backup.hasFailedVerification
    ? `${backup.id} has failed verification`
    : await readBackupConfig(commands, backup.node, backup.id).catch((error: unknown) => {
        if (!(error instanceof FailureError) || error.failure.code !== 'command-failed') throw error
        return error.failure.what
      })
  if (typeof result !== 'string') return result
  const next = `check the storage and its encryption key, or ${adviseOnOtherBackup(name, previous ?? backup)}`
  throw refused('backup-unusable', name, { what: `the newest backup of ${name} may be damaged: ${result}`, next })
}

/** That is what the backup of an emptied guest looks like. Sizes compare only within a storage and a compression. */
function refuseShrunkenBackup({ name }: OrderedGuest, backup: StoredBackup, older: readonly StoredBackup[]): void {
  const format = ({ id, storage }: StoredBackup) => `${storage} ${/\.\w+$/.exec(id)?.[0]}`
  const previous = older.find((each) => format(each) === format(backup))
  if (previous === undefined || backup.sizeBytes * 2 >= previous.sizeBytes) return
  throw refused('backup-unusable', name, {
    what: `the newest backup of ${name} has ${formatGibibytes(backup.sizeBytes)}, but the one before it has ${formatGibibytes(previous.sizeBytes)}`,
    next: `for the larger one, ${adviseOnOtherBackup(name, previous)}; for the newest, ${adviseOnOtherBackup(name, backup)}`,
  })
}

function describeMissingBackup({ backup, beforeMs }: BackupSearch, { name, vmid }: OrderedGuest): string {
  if (backup !== undefined) return `${backup} is not a backup of VMID ${vmid}`
  const time = beforeMs === undefined ? '' : ` from before ${new Date(beforeMs).toISOString()}`
  return `no backup${time} has the VMID, type and name of ${name}`
}

function adviseOnMissingBackup({ target }: BackupSearch, guest: OrderedGuest, catalog: BackupCatalog): string {
  const { name } = guest
  const plan = target.guests?.[name]
  const giveUp =
    plan === undefined || plan.existing === true
      ? `to give it up, create it again by hand or delete guests/${name}.yaml`
      : `to start again without the data, add --create-empty ${name} to "quorate rebuild" or "quorate deploy"`
  const [other] = selectBackupsByVmid(guest, catalog.backups)
  if (other !== undefined)
    return `to use the newest backup with its VMID, ${adviseOnOtherBackup(name, other)}; ${giveUp}`
  const mount = 'make sure that the storage with its backups is defined, enabled and mounted, and run again'
  if (!catalog.storages.some(({ isBackupServer }) => isBackupServer)) return `${mount}; ${giveUp}`
  return `${mount}; on the backup server, check that the storage's account is the owner of the backups, because it may not see others; ${giveUp}`
}

function offerAlternative(name: string, backup: StoredBackup | undefined): string {
  return backup === undefined ? '' : `; or ${adviseOnOtherBackup(name, backup)}`
}

function adviseOnOtherBackup(name: string, { id }: StoredBackup): string {
  return `run "quorate restore ${name} --backup ${id} --apply"`
}
