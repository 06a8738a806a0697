/** Whether and when the lab backs a guest up, and where the encryption key of a Proxmox Backup Server storage is kept. */
import { listHostsBehindStorage } from '../guests/storage-servers.ts'
import { serviceDefinition, type Host, type Lab } from './lab.ts'

export const backupIntervals = ['daily', 'weekly'] as const
export type BackupInterval = (typeof backupIntervals)[number]

/** How many daily, weekly, monthly and yearly backups are kept. With `all`, the nodes prune nothing. */
export type KeptBackupCounts = Readonly<
  Partial<Record<'days' | 'weeks' | 'months' | 'years', number> & { all: boolean }>
>

export const defaultBackupRetention: KeptBackupCounts = { days: 7, weeks: 4 }
export const defaultBackupTime = '02:30'

/** "backups" in services/proxmox.yaml. */
interface BackupSettings {
  readonly storage: string
  readonly all?: boolean
  readonly exclude?: readonly (string | number)[]
  readonly at?: string
  readonly jobs?: Readonly<Partial<Record<BackupInterval, string>>>
  readonly keep?: KeptBackupCounts
}

export interface GuestBackupSchedule {
  /** Weekly backups run on Sunday. */
  readonly interval: BackupInterval
  /** In the nodes' local time, such as "02:30". */
  readonly at: string
  readonly storage: string
  /** Null if the lab uses an existing job and leaves its retention as it is. */
  readonly keep: KeptBackupCounts | null
}

function readBackupSettings(lab: Lab): BackupSettings | undefined {
  return serviceDefinition<{ readonly backups?: BackupSettings }>(lab, 'proxmox')?.backups
}

export function findBackupStorage(lab: Lab): string | undefined {
  return readBackupSettings(lab)?.storage
}

/** Returns null if none of the lab's jobs backs the guest up. */
export function findBackupSchedule(lab: Lab, host: Host): GuestBackupSchedule | null {
  const interval = findBackupInterval(lab, host)
  const settings = readBackupSettings(lab)
  if (interval === undefined || settings === undefined) return null
  const { storage, at = defaultBackupTime, jobs, keep } = settings
  return { interval, at, storage, keep: keep ?? (jobs?.[interval] === undefined ? defaultBackupRetention : null) }
}

/** How often the lab's jobs back the guest up. Its own "backup" wins over "all", and that wins over the default. */
export function findBackupInterval(lab: Lab, host: Host): BackupInterval | undefined {
  const { name, tags, guest } = host
  if (guest === null || guest.backup === false) return undefined
  if (guest.backup !== undefined) return guest.backup
  if (isBackedUpByDefault(lab, host)) return 'daily'

  const { all = false, exclude = [] } = readBackupSettings(lab) ?? {}
  return all && ![name, guest.vmid, ...tags].some((each) => exclude.includes(each)) ? 'daily' : undefined
}

/** Whether the guest is backed up although neither its own "backup" nor "all" asks for that. */
export function isBackedUpByDefault(lab: Lab, { name, guest }: Host): boolean {
  const settings = readBackupSettings(lab)
  if (settings === undefined || settings.all === true) return false
  return guest?.create !== undefined && guest.backup === undefined && !listBackupServers(lab).includes(name)
}

/** The hosts that the backup storage needs, starting with its server. Their own backups there could not be restored. */
export function listBackupServers(lab: Lab): readonly string[] {
  const storage = findBackupStorage(lab)
  return storage === undefined ? [] : listHostsBehindStorage(lab, storage)
}

/** Whether the guest's job is one from the web interface, which the lab has taken over. */
export function isBackedUpByExistingJob(lab: Lab, host: Host): boolean {
  const interval = findBackupInterval(lab, host)
  return interval !== undefined && readBackupSettings(lab)?.jobs?.[interval] !== undefined
}

/** The ID in jobs.cfg. */
export function findBackupJobId(lab: Lab, interval: BackupInterval): string {
  return readBackupSettings(lab)?.jobs?.[interval] ?? `quorate-${interval}`
}

/** A key file is JSON with two dates and 32 bytes in Base64, so it is longer than this. */
export const minBackupKeyBytes = 100

/** Proxmox VE encrypts whenever this file exists, whatever storage.cfg says (pve-storage 9.1.7, PBSPlugin.pm). */
export function backupKeyPath(storage: string): string {
  return `/etc/pve/priv/storage/${storage}.enc`
}

/** Where the nodes keep a key that quorate has replaced. No storage's ID has a colon. */
export function replacedBackupKeyPath(fingerprint: string): string {
  return backupKeyPath(fingerprint)
}

/** Returns the ID of the storage, or undefined if the path is not that of a key. */
export function parseBackupKeyPath(path: string): string | undefined {
  return /^\/etc\/pve\/priv\/storage\/([^/:]+)\.enc$/.exec(path)?.[1]
}

/** The key of a Ceph storage has such a name too, but is shorter. */
export function isBackupKeySecret(id: string, bytes = 0): boolean {
  return /^proxmox\.storage\..+\.key$/.test(id) && bytes >= minBackupKeyBytes
}
