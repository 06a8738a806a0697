/** Finds the edit of services/proxmox.yaml for a change in storage.cfg. Pure. */
import type { Lab } from '../../../../renderers/renderer.ts'
import { asMap } from '../../definition/guest-defaults/read-defaults.ts'
import { isRecord } from '../../definition/is-record.ts'
import { labKeysByField } from '../../deployment/state/describe-setting.ts'
import type { SettingDifference } from '../../deployment/state/setting-drift.ts'
import { getValue, setValue, updateList, type KeyPath, type LabEdit } from './lab-edit.ts'

const commonKeys = ['content', 'nodes', 'shared', 'sparse', 'mountpoint']
const installerStorages = ['local', 'local-btrfs', 'local-lvm', 'local-zfs']

/** `found` is the service as an import reads it. Returns null if the lab does not take the change. */
export function findStorageEdit(
  lab: Lab,
  found: unknown,
  { entry, field, wanted, actual }: SettingDifference,
): Pick<LabEdit, 'update'> | null {
  const base = ['storage', entry]
  const old = getValue(lab.services['proxmox'], base)
  const copy = (keys: KeyPath, fallback?: string) => ({
    update(file: unknown) {
      const path = [...base, ...keys]
      const value = getValue(found, path) ?? fallback
      return setValue(
        file,
        path,
        Array.isArray(value) ? updateList(getValue(file, path), value) : value,
        ({ length }) => length !== 1,
      )
    },
  })
  if (field === null)
    return actual === undefined || (old === undefined && !installerStorages.includes(entry)) ? copy([]) : null
  if (field === ':type') return copy([])
  const key = labKeysByField.get(field) ?? field
  if (commonKeys.includes(key)) return copy([key])
  const [type = '', location] = Object.entries(asMap(old)).find(([name]) => !commonKeys.includes(name)) ?? []
  // An import leaves out the settings that belong to a password.
  if (isRecord(location))
    return copy([type, key], wanted === undefined || !Object.hasOwn(location, key) ? undefined : actual)
  return wanted === undefined ? null : copy([type])
}
