/**
 * /var/lib/quorate/ssh-keys.json remembers the SSH keys that the lab has taken away, because the manifests forget them.
 * The nodes have the whole record. A guest has its own part, so that a restored backup shows what is to be done again.
 */
import { isRecord } from '../../../../renderers/shared/collections.ts'
import { parseAuthorizedKey, type FormerSshKey } from '../../../../renderers/shared/ssh-keys.ts'
import { malformedReplyError } from '../call-errors.ts'
import type { HostStatusReply } from '../client/inspection.ts'

export interface SshKeyRecord {
  readonly format: 1
  /** The fencing number of the run that wrote it. */
  readonly fence: number
  readonly keys: readonly RecordedSshKey[]
}

export interface RecordedSshKey extends FormerSshKey {
  /** The accounts whose copies of the key have been removed, as "user@host". */
  readonly removedFrom: readonly string[]
}

export interface SshKeyFacts {
  readonly record?: SshKeyRecord
  /** The keys in files that quorate has written and no longer manages. Version 0.3.0 left those in effect. */
  readonly leftovers: readonly { readonly user: string; readonly key: string }[]
  /** The guests that this node has restored or rolled back since it wrote `record`. */
  readonly restoredVmids: readonly number[]
  /** The requested accounts that do not exist. */
  readonly missingAccounts: readonly string[]
}

/** Undefined if the host has nothing to report. */
export function toSshKeyFacts(host: string, status: HostStatusReply): SshKeyFacts | undefined {
  const json = status['ssh-keys']?.json
  const leftovers = status['left-ssh-key'].filter(({ key }) => parseAuthorizedKey(key) !== null)
  const missingAccounts = status['no-account'].map(({ user }) => user)
  if (json === undefined && leftovers.length + missingAccounts.length === 0) return undefined

  const restoredVmids = status['restored-guest'].map(({ vmid }) => vmid)
  return {
    ...(json !== undefined && { record: parseSshKeyRecord(host, json) }),
    leftovers,
    restoredVmids,
    missingAccounts,
  }
}

function parseSshKeyRecord(host: string, json: string): SshKeyRecord {
  const what = 'its /var/lib/quorate/ssh-keys.json is corrupt, or was written by a newer version of quorate'
  const next = `deploy with the newer version, or remove that file on ${host}; quorate then takes the revoked SSH keys from the other hosts' records`
  let value: unknown
  let cause: unknown
  try {
    value = JSON.parse(json)
  } catch (error) {
    cause = error
  }
  const keys = isRecord(value) && value['format'] === 1 ? value['keys'] : null
  if (Array.isArray(keys) && keys.every(isRecordedKey)) return value as SshKeyRecord
  throw malformedReplyError(host, what, cause, next)
}

function isRecordedKey(value: unknown): boolean {
  if (!isRecord(value)) return false
  const { user, key, hosts, removedFrom } = value
  return typeof user === 'string' && typeof key === 'string' && Array.isArray(hosts) && Array.isArray(removedFrom)
}
