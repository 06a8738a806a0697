/** Names the settings in Proxmox VE's files as the lab does. Pure. */
import { isStorageCredential } from '../../../../renderers/shared/formats/storage-options.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { describeGuestKey, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestKeyKind } from '../../../../renderers/shared/guests/kind.ts'
import { formatMebibytes } from '../../definition/resolve/mebibytes.ts'
import type { SettingDifference, DriftedSetting } from './setting-drift.ts'

/** The lab's keys for the fields of user.cfg, and for those of other files that have another name. */
// prettier-ignore
export const labKeysByField: ReadonlyMap<string, string> = new Map(Object.entries({
  'user.2': 'enabled', 'user.3': 'expires', 'user.4': 'firstName', 'user.5': 'lastName', 'user.6': 'email',
  'user.7': 'comment', 'token.2': 'expires', 'token.3': 'privilegeSeparation', 'token.4': 'comment',
  'group.3': 'comment', 'pool.2': 'comment', 'role.2': 'privileges', 'acl.1': 'propagate',
  is_mountpoint: 'mountpoint', 'data-pool': 'dataPool', 'fs-name': 'name', monhost: 'monitors',
}))

// prettier-ignore
const sectionKinds: ReadonlyMap<string, string> = new Map(Object.entries({
  storage: 'storage', domains: 'realm', jobs: 'job', resources: 'HA resource', rules: 'HA rule', groups: 'HA group',
}))

type GuestNames = Pick<LabRendering, 'guestOrder'>

/** For example "wiki: memory is 2GiB, the lab says 1GiB". */
export function describeSettingDifference(
  lab: GuestNames,
  path: string,
  setting: SettingDifference | DriftedSetting,
): string {
  const { entry, field, wanted, actual } = setting
  const subject = describeSubject(lab, path, entry)
  if (field === null) return `${subject} was removed`
  const key = labKeysByField.get(field) ?? describeGuestKey(field)
  const isSecret =
    /password|secret|client-key|^description$/.test(field) || /(?:passw\w+|secret|token)[=:]/i.test(actual ?? '')
  const hasMountPassword = field === 'options' && isStorageCredential(field, actual ?? '')
  if (isSecret || hasMountPassword || path.includes('/priv/')) return `${subject}: ${key} has changed`
  const format = (value: string | undefined) => formatValue(key, parseGuestKey(field).kind.type, value)
  const found = `${subject}: ${key} is ${format(actual)}`
  if (!('inLab' in setting)) return `${found}, the lab says ${format(wanted)}`
  if (setting.inLab === undefined) return `${found}, but was deployed as ${format(wanted)}`
  return `${found}, the lab says ${format(setting.inLab)}`
}

export function describeSubject({ guestOrder = [] }: GuestNames, path: string, entry: string): string {
  const guest = (id: string) => guestOrder.find(({ vmid }) => String(vmid) === id)?.name ?? id
  const file = /([^/]+)\.\w+$/.exec(path)?.[1] ?? ''
  if (sectionKinds.has(file)) return `${sectionKinds.get(file)} ${guest(entry)}`
  if (file === 'token') return `the secret of token ${entry}`
  if (file !== 'user') return guest(file)
  const [kind, name, item, role] = entry.split(' ')
  if (kind === 'acl') return `the role ${role} of ${item} on ${name}`
  return item === undefined ? entry : `${guest(item)} in ${kind} ${name}`
}

function formatValue(key: string, type: GuestKeyKind['type'], value: string | undefined): string {
  if (value === undefined) return 'not set'
  if (!/^\d{1,12}$/.test(value)) return value.replace(/^\d+[MGT]\b/, '$&iB')
  if (type === 'size') return formatMebibytes(Number(value))
  if (key === 'expires') return value === '0' ? 'never' : new Date(Number(value) * 1000).toISOString().slice(0, 10)
  const isBoolean = type === 'boolean' || ['enabled', 'privilegeSeparation', 'propagate'].includes(key)
  return isBoolean ? String(value === '1') : value
}
