/** Checks the `options` of a storage. */
import { getOwn } from '../shared/collections.ts'
import { findClosestName } from '../shared/did-you-mean.ts'
import {
  findStorageOption,
  findStorageValueFault,
  formatStorageOption,
  isStorageCredential,
  knownStorageOptions,
  type StorageOptionValue,
} from '../shared/formats/storage-options.ts'
import type { Reporter } from '../shared/model/findings.ts'
import { joinWithAnd } from '../shared/words.ts'
import type { PveStorageDefinition } from './definition.ts'
import { pveStorageType } from './storage.ts'

interface DeclaredOption {
  /** The storage's ID. */
  readonly id: string
  /** The storage's type. */
  readonly type: string
  readonly name: string
  readonly value: StorageOptionValue
}

export function checkStorageOptions(report: Reporter, storage: PveStorageDefinition & { readonly id: string }): void {
  const { id, existing, options } = storage
  const type = pveStorageType(storage)
  if (options === undefined || type === '') return
  if (existing !== undefined) {
    const message = `the storage "${id}" is "existing", so quorate never writes its options`
    const help = `remove "options", and set them on a node with "pvesm set ${id}"`
    return report.at('options').keyError('option-refused', message, help)
  }

  for (const [name, value] of Object.entries(options))
    checkOption(report.at('options', name), { id, type, name, value })
}

function checkOption(report: Reporter, option: DeclaredOption): void {
  const { id, type, name, value } = option
  const refusal = findRefusal(option)
  if (refusal !== null) return report.keyError('option-refused', `"${name}" ${refusal.reason}`, refusal.help)

  const valid = findStorageValueFault(type, name, formatStorageOption(type, name, value))
  if (valid !== null) {
    const message = `the storage "${id}" cannot use ${JSON.stringify(value)} as the value of "${name}"`
    const corrected = [String(value).toLowerCase(), ...(value === false ? ['off'] : [])].find(
      (text) => findStorageValueFault(type, name, text) === null,
    )
    return report.error(
      'option-value',
      message,
      corrected === undefined ? `write ${valid}` : `write  ${name}: ${corrected}`,
    )
  }
  if (findStorageOption(type, name) !== undefined) return

  const others = knownStorageOptions.flatMap((each) => (each.name === name ? each.types : []))
  const cause =
    others.length === 0
      ? `quorate does not know the option "${name}" for the type ${type}`
      : `"${name}" is an option of ${joinWithAnd(others)}, but the storage "${id}" has the type ${type}`
  const message = `${cause}; Proxmox VE ignores an option that it lacks and later deletes it, which is drift`
  report.keyWarning('option-unknown', message, suggestOption(option))
}

type LabKeys = Readonly<Record<string, string>>

function nestKeys(type: string, ...names: readonly string[]): LabKeys {
  return Object.fromEntries(names.map((name) => [name, `${type}.${name}`]))
}

/** By type, the lab's key for each key of storage.cfg that has one. */
const labKeysByType: Readonly<Record<string, LabKeys>> = {
  dir: { path: 'dir', is_mountpoint: 'mountpoint', mountpoint: 'mountpoint', shared: 'shared' },
  btrfs: { path: 'btrfs' },
  lvm: { vgname: 'lvm', shared: 'shared' },
  lvmthin: { vgname: 'lvmthin', thinpool: 'lvmthin' },
  zfspool: { pool: 'zfspool', sparse: 'sparse' },
  nfs: nestKeys('nfs', 'server', 'export'),
  cifs: nestKeys('cifs', 'server', 'share', 'subdir', 'username', 'domain'),
  pbs: {
    ...nestKeys('pbs', 'server', 'datastore', 'namespace', 'username', 'fingerprint'),
    'encryption-key': 'pbs.encrypted',
  },
  rbd: {
    ...nestKeys('rbd', 'pool', 'namespace', 'krbd', 'username'),
    'data-pool': 'rbd.dataPool',
    monhost: 'rbd.monitors',
  },
  cephfs: { ...nestKeys('cephfs', 'subdir', 'fuse', 'username'), 'fs-name': 'cephfs.name', monhost: 'cephfs.monitors' },
}

/** quorate reads these keys in a section of any type, to tell where its data is and which nodes see it. */
const definingKeys = new Set([
  'type',
  'storage',
  'portal',
  'target',
  ...Object.values(labKeysByType).flatMap((keys) => Object.keys(keys)),
])

const reasonsToSetByHand: Readonly<Record<string, string>> = {
  base: 'decides where the data is',
  'content-dirs': 'decides where the disks and backups are',
  disable: 'takes the storage away from the guests and backups that the lab puts on it',
  'master-pubkey': 'needs a key file on the nodes',
}

function findRefusal({ id, type, name, value }: DeclaredOption): { reason: string; help: string } | null {
  const labKey = getOwn({ content: 'content', nodes: 'nodes', ...labKeysByType[type] }, name)
  if (labKey !== undefined) return { reason: 'has a key of its own', help: `use storage.${id}.${labKey}` }

  if (isStorageCredential(name, String(value))) {
    const secret = getOwn({ cifs: 'password', pbs: 'password', rbd: 'key', cephfs: 'key' }, type)
    const next = `, set "username" under "${type}", and run: quorate secrets set proxmox.storage.${id}.${secret}`
    return {
      reason: 'holds a credential, which would be readable in git',
      help: `remove the credential${secret === undefined ? '' : next}`,
    }
  }
  if (name === 'prune-backups' || name === 'maxfiles') {
    const help = 'remove it, and set the retention under "backups", such as  keep: { days: 7, weeks: 4 }'
    return { reason: 'would also delete the backups of jobs outside the lab', help }
  }

  const reason = getOwn(reasonsToSetByHand, name)
  if (reason !== undefined)
    return { reason, help: 'remove it, and set it in Proxmox VE, where quorate leaves it alone' }
  if (!definingKeys.has(name)) return null
  return { reason: `defines a storage, and the lab cannot set it for the type ${type}`, help: 'remove it' }
}

/** The usual ones of nfs(5) and mount.cifs(8). */
const mountOptionPattern =
  /^(?:(?:nfs)?vers|soft|hard|ro|no(?:atime|lock|brl)|nconnect|port|proto|[rw]size|timeo|retrans|sec|seal|cache|[ug]id|(?:file|dir)_mode)$/

function suggestOption({ type, name, value }: DeclaredOption): string {
  const names = knownStorageOptions.flatMap((each) => (each.types.includes(type) ? each.name : []))
  if (names.includes('options') && value !== false && mountOptionPattern.test(name)) {
    const text = JSON.stringify(value === true ? name : `${name}=${value}`)
    return `this is a mount option, so write  options: { options: ${text} }  with commas between several`
  }

  const similar = findClosestName(name, names)
  if (similar !== null) return `did you mean "${similar}"?`
  return `remove it, unless your version of Proxmox VE has it; ${type} has ${joinWithAnd(names)}`
}
