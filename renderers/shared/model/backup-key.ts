/** Where the encryption key of a Proxmox Backup Server storage is kept, on the nodes and in the lab. */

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
