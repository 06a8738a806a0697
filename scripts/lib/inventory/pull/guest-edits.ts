/** Lists the edits that give a guest's file the settings that the guest has, and the changes that have none. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { GuestCreationPlan, Host, Lab } from '../../../../renderers/renderer.ts'
import { defaultDiskGiB } from '../../../../renderers/shared/model/guest-create-options.ts'
import { cdromKind } from '../../../../renderers/shared/guests/devices.ts'
import { diskKind, firstDiskKind } from '../../../../renderers/shared/guests/disks.ts'
import { parseGuestKey, parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { listRepeatedNicKeys, resolveNicAliases } from '../../../../renderers/shared/guests/view.ts'
import { macKind, nicKind } from '../../../../renderers/shared/guests/nics.ts'
import { machineKind, unpinnedMachineKey } from '../../../../renderers/shared/guests/settings.ts'
import type { GuestDefaults } from '../../definition/guest-defaults/defaults.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'
import type { SettingDifference } from '../../hosts/state/setting-drift.ts'
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import { listChangedSettings, type FileVersions } from './changed-settings.ts'
import { fitNicsToNetworks, indexGuestFile, setGuestValues } from './guest-file.ts'
import { describeGuestChange, findGuestObstacle, type PulledGuest } from './guest-obstacles.ts'
import { listGuestValues } from './guest-values.ts'
import type { LabEdit, PullObstacle } from './lab-edit.ts'

export interface GuestVersions extends FileVersions, Pick<PulledGuest, 'host' | 'node' | 'isQuiet'> {
  readonly plan: GuestCreationPlan
  /** As an import reads it. */
  readonly imported: Host
}

/** A guest neither gains nor loses one of `reservedTags`. */
export function listGuestEdits(
  lab: Lab,
  defaults: GuestDefaults,
  reservedTags: ReadonlySet<string>,
  versions: GuestVersions,
): readonly (LabEdit | PullObstacle)[] {
  const { host, plan, text, imported } = versions
  const lostTags = host.tags.filter((tag) => reservedTags.has(tag) && !imported.tags.includes(tag))
  const found = { ...imported, tags: [...imported.tags, ...lostTags].toSorted() }
  const guest: PulledGuest = {
    ...versions,
    defaults,
    lostTags,
    view: parseGuestLines(text),
    changes: listChanges(versions),
    working: indexGuestFile(lab, host),
    imported: indexGuestFile(lab, fitNicsToNetworks(lab, found, text, host)),
  }
  const results = guest.changes.map((change) => {
    const obstacle = findGuestObstacle(guest, change)
    const values = (obstacle === null ? listGuestValues(guest, change) : []).filter(([path, value]) => {
      const old = path.join() === 'create,storage' ? plan.storage : valueAtPath(guest.working.content, path)
      // What the lab does not name yet can only add something.
      return (change.wanted !== undefined || value !== undefined) && !isDeepStrictEqual(old, value)
    })
    return { note: describeGuestChange(guest, change), obstacle, values }
  })
  const groups = groupByKey(
    results.filter(({ values }) => values.length > 0),
    ({ note }) => note.subject,
  )
  const edits = [...groups.values()].map((group) => ({
    ...(group.find(({ note }) => note.isQuiet !== true) ?? group[0]!).note,
    file: `guests/${host.name}.yaml`,
    update: (file: unknown) =>
      setGuestValues(
        defaults,
        guest.working,
        file,
        group.flatMap(({ values }) => values),
      ),
  }))
  return [...edits, ...results.flatMap(({ note, obstacle }) => (obstacle === null ? [] : [{ ...note, ...obstacle }]))]
}

/** A VLAN tag that was set by hand is pulled only if it causes drift, as it does for a NIC with options. */
function listChanges(versions: GuestVersions): readonly SettingDifference[] {
  const list = (each: GuestVersions) =>
    listChangedSettings({ by: 'keys' }, each).filter(
      (change) => change.wanted !== undefined || !isDefaultOrDerived(each, change),
    )
  const [changes, text] = [list(versions), resolveNicAliases(versions.text)]
  const hasLostNic = changes.some(({ entry, wanted }) => {
    const { owner } = parseGuestKey(entry)
    return wanted !== undefined && owner?.kind === nicKind && !parseGuestLines(text).has(owner.key)
  })
  return hasLostNic ? list({ ...versions, text }) : changes
}

/** Whether the guest has this line without the lab naming it. */
function isDefaultOrDerived(
  { plan, deployed, text }: GuestVersions,
  { entry, actual = '' }: SettingDifference,
): boolean {
  const args = [
    ...plan.commands.flat(),
    ...Object.entries(plan.clone?.options ?? {}).flatMap(([key, value]) => [`--${key}`, value]),
  ]
  const isCreated = plan.existing !== true
  const isManaged = (key: string) => deployed?.entries?.[key] !== undefined
  const { kind, name, owner } = parseGuestKey(entry)
  // Proxmox VE pins the machine version of a Windows VM.
  if (kind === machineKind) return kind.lines.some(isManaged) || text.includes(`${unpinnedMachineKey}: pc\n`)
  const isSetAtCreation =
    kind === cdromKind ||
    (kind === firstDiskKind && actual === `${defaultDiskGiB}G`) ||
    (owner?.kind === diskKind && name === 'discard' && actual === 'on')
  return (
    args.some((arg, index) => arg === `--${entry}` && args[index + 1] === actual) ||
    listRepeatedNicKeys(text, isManaged).includes(entry) ||
    kind === macKind ||
    entry === 'description' ||
    /^(?:swap: 512|onboot: 1)$/.test(`${entry}: ${actual}`) ||
    (isCreated && isSetAtCreation)
  )
}
