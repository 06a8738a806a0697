/**
 * The keys of storage.cfg that a storage's `options` passes through, with their valid values. Proxmox VE skips a line
 * that it cannot parse with only a log message, and deletes it when it next writes the file. Based on the plugins of
 * pve-storage 9.1.7.
 */
import { formatFlag } from '../guests/properties.ts'
import { joinWithOr } from '../words.ts'

export type StorageOptionValue = string | number | boolean

interface ValueRule {
  readonly kind: 'flag' | 'integer' | 'text'
  readonly accepts: (text: string) => boolean
  /** Completes "write …". */
  readonly valid: string
}

interface StorageOption extends ValueRule {
  readonly name: string
  readonly types: readonly string[]
}

const flag: ValueRule = { kind: 'flag', accepts: (text) => /^[01]$/.test(text), valid: 'true or false' }

function oneOf(...values: readonly string[]): ValueRule {
  return { kind: 'text', accepts: (text) => values.includes(text), valid: joinWithOr(values) }
}

function matching(pattern: RegExp, valid: string): ValueRule {
  return { kind: 'text', accepts: (text) => pattern.test(text), valid }
}

function between(minimum: number, maximum: number, valid: string): ValueRule {
  const accepts = (text: string) => /^-?\d+$/.test(text) && Number(text) >= minimum && Number(text) <= maximum
  return { kind: 'integer', accepts, valid }
}

function isBlockSize(text: string): boolean {
  const [, count, unit = ''] = /^([1-9]\d*)([km]?)$/.exec(text.toLowerCase()) ?? []
  const exponent = Math.log2(Number(count)) + 10 * ['', 'k', 'm'].indexOf(unit)
  return Number.isInteger(exponent) && exponent >= 9 && exponent <= 24
}

const blockSize: ValueRule = { kind: 'text', accepts: isBlockSize, valid: 'a power of 2 from 512 to 16m, such as  16k' }
const bandwidthLimits = matching(
  /^(?:(clone|default|migration|move|restore)=\d+(?:\.\d+)?(?!.*\1)(?:,|$))+$/,
  'limits in KiB/s for default, clone, migration, move or restore, such as  "default=51200,restore=10240"',
)

function define(name: string, types: string, rule: ValueRule): StorageOption {
  return { name, types: types.split(' '), ...rule }
}

export const knownStorageOptions: readonly StorageOption[] = [
  define('blocksize', 'zfspool', blockSize),
  define('bwlimit', 'dir lvm lvmthin zfspool nfs cifs rbd cephfs', bandwidthLimits),
  define('create-base-path', 'dir btrfs nfs cifs cephfs', flag),
  define('create-subdirs', 'dir btrfs nfs cifs cephfs', flag),
  define('format', 'dir', oneOf('raw', 'qcow2', 'vmdk', 'subvol')),
  define('format', 'btrfs', oneOf('raw', 'subvol')),
  define('format', 'nfs cifs', oneOf('raw', 'qcow2', 'vmdk')),
  define(
    'max-protected-backups',
    'dir btrfs nfs cifs pbs cephfs',
    between(-1, 2 ** 31, 'a count, or for no limit  -1'),
  ),
  define('mkdir', 'dir btrfs nfs cifs cephfs', flag),
  define('nocow', 'btrfs', flag),
  define(
    'options',
    'nfs cifs cephfs',
    matching(/^[A-Za-z_]\S*$/, 'mount options without spaces, such as  "noatime,nodev"'),
  ),
  define('port', 'pbs', between(1, 65535, 'a port from 1 to 65535')),
  define('preallocation', 'dir btrfs nfs cifs', oneOf('off', 'metadata', 'falloc', 'full')),
  define('saferemove', 'lvm', flag),
  define('saferemove-stepsize', 'lvm', { ...oneOf('1', '2', '4', '8', '16', '32'), kind: 'integer' }),
  define('saferemove_throughput', 'lvm', matching(/^\S+$/, 'bytes per second, such as  10485760')),
  define('smbversion', 'cifs', oneOf('default', '2.0', '2.1', '3', '3.0', '3.11')),
  define('snapshot-as-volume-chain', 'dir lvm nfs cifs', flag),
  define('tagged_only', 'lvm', flag),
]

/** For these, 0 means the same as no line. */
export const storageFlagsOffByDefault: readonly string[] = [
  'nocow',
  'saferemove',
  'snapshot-as-volume-chain',
  'tagged_only',
]

export function findStorageOption(type: string, name: string): StorageOption | undefined {
  return knownStorageOptions.find((option) => option.name === name && option.types.includes(type))
}

/** Spells the value as Proxmox VE writes it back, so that a rewritten file is not drift. */
export function formatStorageOption(type: string, name: string, value: StorageOptionValue): string {
  const kind = findStorageOption(type, name)?.kind
  const text = String(value).trim()
  if (kind === 'flag' || typeof value === 'boolean') return formatFlag(text)
  return kind === 'integer' && /^[+-]?\d+$/.test(text) ? String(Number(text)) : text
}

/** Returns what to write instead, or null if Proxmox VE can read the formatted value. */
export function findStorageValueFault(type: string, name: string, text: string): string | null {
  const option = findStorageOption(type, name)
  if (option?.accepts(text) === false) return option.valid
  return /^[ -~]{1,1024}$/.test(text) ? null : '1 to 1024 ASCII characters'
}

/** Returns the lab's value for a line of storage.cfg. Undefined if `check` would refuse it, or a deployment change it. */
export function readStorageOption(type: string, name: string, found: string): StorageOptionValue | undefined {
  const text = found === '' && storageFlagsOffByDefault.includes(name) ? '1' : found
  if (isStorageCredential(name, text) || findStorageValueFault(type, name, text) !== null) return undefined
  if (formatStorageOption(type, name, text) !== text) return undefined

  const kind = findStorageOption(type, name)?.kind
  if (kind === 'flag') return text === '1'
  return kind === 'integer' ? Number(text) : text
}

/** Mount options can have one too (mount.cifs(8), mount.ceph(8)). */
export function isStorageCredential(name: string, text: string): boolean {
  return (
    /(?:^|[-_])(?:pass(?:word|wd|phrase)?|secret|token|keyring|(?:api)?key)$/.test(name) ||
    /(?:^|[,\s])(?:(?:pass(?:word|wd)?2?|secret)=|user(?:name)?=[^,]*%)/i.test(text)
  )
}
