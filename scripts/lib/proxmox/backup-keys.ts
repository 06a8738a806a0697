/** Says which key reads a backup on a Proxmox Backup Server. Only the fingerprints of the keys leave the nodes. */
import { createHash, pbkdf2Sync } from 'node:crypto'
import { replacedBackupKeyPath } from '../../../renderers/shared/model/backups.ts'
import { fillPlaceholders, type SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering, FileManifest } from '../bundle/rendering.ts'
import { refused, type FailureError } from '../failure.ts'
import keyFunctions from '../host-script/backup-keys.sh'
import { queryOrFail } from '../hosts/command-runner.ts'
import type { PveQueryRunner } from './pvesh.ts'
import type { PveStorageVolume } from './storages.ts'

type KeyedBackup = Pick<PveStorageVolume, 'keyFingerprint'>
type EncryptedVolume = Pick<PveStorageVolume, 'id' | 'createdAt' | 'keyFingerprint'>

const listKeysScript = `${keyFunctions.text}
for file in "\${QUORATE_ROOT-}"/etc/pve/priv/storage/*.enc; do
  name=\${file##*/}
  case $name in *:*) continue ;; esac
  [ ! -e "$file" ] || { printf '%s ' "\${name%.enc}" && print_key_fingerprint "$file"; } || exit
done`

/** Returns the fingerprints of the keys that the node encrypts and restores with, by storage ID. */
export async function queryBackupKeys(commands: PveQueryRunner, node: string): Promise<ReadonlyMap<string, string>> {
  const argv = ['sh', '-c', listKeysScript]
  const lines = await queryOrFail(commands, node, argv, 'reading the fingerprints of the backup keys')
  return new Map([...lines.matchAll(/^(\S+) ([\da-f:]+)$/gm)].map(([, id = '', fingerprint = '']) => [id, fingerprint]))
}

/**
 * Older key files do not state their fingerprint, so it is derived from the key (proxmox-backup, crypt_config.rs). A
 * text that is no key gets its SHA-256. backup-keys.sh does the same on the nodes.
 */
export function fingerprintBackupKey(text: string): string {
  const hash = (...parts: readonly (Buffer | string)[]) =>
    parts.reduce((sum, part) => sum.update(part), createHash('sha256')).digest()
  const key = Buffer.from(/"data"\s*:\s*"([^"]*)"/.exec(text)?.[1] ?? '', 'base64')
  const derived =
    key.length === 32
      ? hash(hash('Proxmox Backup Encryption Key Fingerprint'), pbkdf2Sync(key, '_id_key', 10, 32, 'sha256'))
      : hash(text)
  const hex = /"fingerprint"\s*:\s*"([\da-fA-F:]{2,95})"/.exec(text)?.[1] ?? derived.toString('hex')
  return (hex.toLowerCase().match(/[^:]{2}/g) ?? []).join(':')
}

/** Returns the fingerprint of a key file of the lab, or null if its secret cannot be read. */
export function fingerprintLabKey(
  { contents }: Pick<LabRendering, 'contents'>,
  file: FileManifest,
  secrets: SecretValueProvider | null,
): string | null {
  const content = contents[file.content]
  if (secrets === null || content === undefined || Object.keys(file.secrets).some((id) => secrets.has?.(id) === false))
    return null
  return fingerprintBackupKey(fillPlaceholders(content, secrets, {}))
}

/** `key` is a fingerprint. "maybe" is for an encrypted backup that records none. */
export function readsBackup(key: string | undefined, { keyFingerprint }: KeyedBackup): 'yes' | 'no' | 'maybe' {
  if (keyFingerprint === undefined || keyFingerprint === key) return 'yes'
  return key !== undefined && keyFingerprint === '1' ? 'maybe' : 'no'
}

/** As Proxmox shows it. */
export function abbreviateFingerprint(fingerprint: string): string {
  return /^[\da-f]{2}:/.test(fingerprint) ? fingerprint.slice(0, 23) : 'of unknown fingerprint'
}

/**
 * Marks the backups that their storage's key does not read, and sorts the newest first. If two storages list the same
 * backup, the one that reads it comes first.
 */
export async function markBackupsWithoutKey<Backup extends EncryptedVolume>(
  commands: PveQueryRunner,
  node: string,
  backups: readonly Backup[],
): Promise<readonly (Backup & { readonly lacksKey: boolean })[]> {
  const isAnyEncrypted = backups.some(({ keyFingerprint }) => keyFingerprint !== undefined)
  const keys = isAnyEncrypted ? await queryBackupKeys(commands, node) : undefined
  return backups
    .map((backup) => ({ ...backup, lacksKey: readsBackup(keys?.get(backup.id.split(':')[0] ?? ''), backup) === 'no' }))
    .toSorted((a, b) => b.createdAt - a.createdAt || Number(a.lacksKey) - Number(b.lacksKey))
}

/** `alternative` is another next step, starting with "; or". */
export function createMissingKeyError(backup: EncryptedVolume, where: string, alternative = ''): FailureError {
  const { id, keyFingerprint = '' } = backup
  const short = abbreviateFingerprint(keyFingerprint)
  return refused('backup-unusable', where, {
    what: `${id} needs the encryption key ${short}, which the storage "${id.split(':')[0]}" does not have`,
    next: `follow "Restore with an old key" in quorate's docs/guides/storage-and-backups.md; a key that quorate has replaced is in ${replacedBackupKeyPath('FINGERPRINT')} on the nodes, and in the git history of secrets.yaml${alternative}`,
  })
}
