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
  selectBackupsByVmid,
  type BackupCatalog,
  type StoredBackup,
} from '../../proxmox/backups.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { RestoreContext } from './restore-context.ts'

export interface ChosenBackup extends StoredBackup {
  readonly config: readonly GuestConfigSetting[]
}

type BackupSearch = Pick<RestoreContext, 'commands' | 'nodes' | 'target' | 'backup' | 'beforeMs' | 'listEarlierNames'>

/** `offline` are the storages that cannot be online yet, because their server is missing too. */
export async function chooseBackup(
  search: BackupSearch,
  guest: OrderedGuest,
  offline: readonly string[],
): Promise<ChosenBackup> {
  const { commands, nodes, backup: wanted, beforeMs = Infinity } = search
  const asked = unique([guest.node, ...nodes])
  const catalog = await listBackups(commands, asked, [guest.vmid])
  const withVmid = selectBackupsByVmid(guest, catalog.backups)
  const matching = withVmid.filter(({ createdAt }) => createdAt * 1000 < beforeMs)
  const candidates = await markBackupsWithoutKey(commands, matching[0]?.node ?? guest.node, matching)
  const requested = candidates.find(({ id }) => id === wanted)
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
  throw backupNotFoundError(
    search,
    guest,
    withVmid,
    catalog.storages.some(({ isBackupServer }) => isBackupServer),
    (await findUnlistedStorages(commands, catalog, asked)).map(({ why }) => why),
  )
}

function refuseUnreadableStorage(
  { backups, storages, unreadable }: BackupCatalog,
  { name, node, backup }: OrderedGuest,
  ignored: readonly string[],
): void {
  const isDefined = backup === undefined || storages.some(({ storage }) => storage === backup.storage)
  const problems = [
    ...unreadable.filter(({ storage }) => !ignored.includes(storage ?? '')).map((each) => `${each.node}: ${each.why}`),
    ...(isDefined ? [] : [`no node has the storage "${backup.storage}"`]),
  ]
  if (problems.length === 0) return
  const fix = isDefined
    ? `mount the share or start its server, check "pvesm status" on ${node}, and run again`
    : `if the nodes were reinstalled, run "quorate rebuild", with --from if the lab does not define that storage; otherwise add or enable the storage and run again`
  const other = backups[0] === undefined ? '' : `; or ${adviseOnOtherBackup(name, backups[0])}`
  throw refused('backup-storage-unreadable', name, {
    what: `not all backups of ${name} can be listed: ${problems.join('; ')}`,
    next: fix + other,
  })
}

type MarkedBackup = StoredBackup & { readonly lacksKey: boolean }

function refuseMissingKey({ name }: OrderedGuest, backup: MarkedBackup, all: readonly MarkedBackup[]): void {
  const readable = all.find(({ lacksKey }) => !lacksKey)
  const alternative = readable === undefined ? '' : `; or ${adviseOnOtherBackup(name, readable)}`
  if (backup.lacksKey) throw createMissingKeyError(backup, name, alternative)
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

function backupNotFoundError(
  { target, backup, beforeMs }: BackupSearch,
  { name, vmid }: OrderedGuest,
  [other]: readonly StoredBackup[],
  hasBackupServer: boolean,
  unlisted: readonly string[],
): FailureError {
  const time = beforeMs === undefined ? '' : ` from before ${new Date(beforeMs).toISOString()}`
  const what =
    backup === undefined
      ? `no backup${time} has the VMID, type and name of ${name}`
      : `${backup} is not a backup of VMID ${vmid}`
  const doubt = unlisted.length === 0 ? '' : `, as far as backups can be listed: ${unlisted.join('; ')}`
  const plan = target.guests?.[name]
  const remedies = [
    other === undefined
      ? 'make sure that the storage with its backups is defined, enabled and mounted, and run again'
      : `to use the newest backup with its VMID, ${adviseOnOtherBackup(name, other)}`,
    ...(other === undefined && hasBackupServer
      ? [
          "on the backup server, check that the storage's account is the owner of the backups, because it may not see others",
        ]
      : []),
    plan === undefined || plan.existing === true
      ? `to give it up, create it again by hand or delete guests/${name}.yaml`
      : `to start again without the data, add --create-empty ${name} to "quorate rebuild" or "quorate deploy"`,
  ]
  return refused('backup-not-found', name, { what: what + doubt, next: remedies.join('; ') })
}

function adviseOnOtherBackup(name: string, { id }: StoredBackup): string {
  return `run "quorate restore ${name} --backup ${id} --apply"`
}
