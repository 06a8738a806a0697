/** Finds the edit of services/proxmox.yaml for a change in storage.cfg. Pure. */
import type { Lab } from '../../../../renderers/renderer.ts'
import { formatFlag } from '../../../../renderers/shared/guests/properties.ts'
import { asMap, isRecord } from '../../../../renderers/shared/collections.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'
import { labKeysByField, type SettingDifference } from '../../hosts/state/setting-drift.ts'
import type { ServiceEdit } from './account-edits.ts'
import { setValue, updateList, type KeyPath } from './lab-edit.ts'

const commonKeys = ['content', 'nodes', 'shared', 'sparse', 'mountpoint']
const installerStorages = ['local', 'local-btrfs', 'local-lvm', 'local-zfs']

/** `found` is the service as an import reads it. */
export function findStorageEdit(
  lab: Lab,
  found: unknown,
  { entry, field, wanted, actual }: SettingDifference,
): ServiceEdit {
  const base = ['storage', entry]
  const old = valueAtPath(lab.services['proxmox'], base)
  const copy = (keys: KeyPath, fallback?: string): ServiceEdit => {
    const path = [...base, ...keys]
    const value = valueAtPath(found, path) ?? fallback
    if (value === undefined && formatFlag(actual ?? 0) !== '0') return 'unreadable'
    const update = (file: unknown) =>
      setValue(
        file,
        path,
        Array.isArray(value) ? updateList(valueAtPath(file, path), value) : value,
        ({ length }) => length !== 1,
      )
    return { update }
  }
  if (field === null)
    return actual === undefined || (old === undefined && !installerStorages.includes(entry)) ? copy([]) : null
  if (field === ':type') return copy([])
  const key = labKeysByField.get(field) ?? field
  if (commonKeys.includes(key)) return copy([key])
  const [type = '', location] = Object.entries(asMap(old)).find(([name]) => !commonKeys.includes(name)) ?? []
  if (wanted === undefined && valueAtPath(found, [...base, type, key]) === undefined) return null
  // An import leaves out the settings that belong to a password.
  return isRecord(location) ? copy([type, key], Object.hasOwn(location, key) ? actual : undefined) : copy([type])
}
