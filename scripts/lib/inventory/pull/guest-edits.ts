/** Lists the edits that give a guest's file the settings that the guest has. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { GuestCreationPlan, Host, Lab } from '../../../../renderers/renderer.ts'
import { locateGuestNic } from '../../../../renderers/shared/network/guest-networks.ts'
import { defaultDiskGiB } from '../../../../renderers/shared/model/guest-create-options.ts'
import { cdromKind } from '../../../../renderers/shared/guests/devices.ts'
import { diskKind, firstDiskKind } from '../../../../renderers/shared/guests/disks.ts'
import { parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import { listRepeatedNicKeys } from '../../../../renderers/shared/guests/nic-aliases.ts'
import { formatNicId, macKind } from '../../../../renderers/shared/guests/nics.ts'
import { machineKind, unpinnedMachineKey } from '../../../../renderers/shared/guests/settings.ts'
import type { GuestDefaults } from '../../definition/guest-defaults/read-defaults.ts'
import type { SettingDifference } from '../../deployment/state/setting-drift.ts'
import { mayContainSecret } from '../secrets/detect-secrets.ts'
import { listChangedSettings, type FileVersions } from './changed-settings.ts'
import { fitNicsToNetworks, serializeGuest, setGuestValue } from './guest-file.ts'
import { listGuestValues, type KeyValue } from './guest-values.ts'
import { getValue, type LabEdit } from './lab-edit.ts'
import { groupByKey } from '../../rollout/group-by-key.ts'

export interface GuestVersions extends FileVersions {
  readonly host: Host
  readonly plan: GuestCreationPlan
  /** As an import reads it. */
  readonly imported: Host
}

/** A guest neither gains nor loses one of `reservedTags`. */
export function listGuestEdits(
  lab: Lab,
  defaults: GuestDefaults,
  reservedTags: ReadonlySet<string>,
  guest: GuestVersions,
): readonly LabEdit[] {
  const { host, imported, plan, text } = guest
  const nics = [imported, host].flatMap(({ addresses }) =>
    Object.values(addresses).map((nic) => locateGuestNic(lab, nic)),
  )
  const versions = {
    working: serializeGuest(lab, host),
    imported: serializeGuest(lab, fitNicsToNetworks(lab, imported, text, host)),
    networks: new Map(nics.map((nic) => [formatNicId(nic), nic.name])),
  }
  const tags = [...new Set([...host.tags.filter((tag) => reservedTags.has(tag)), ...imported.tags])].toSorted()
  const values = listChangedSettings({ by: 'keys' }, guest)
    .filter((change) => change.wanted !== undefined || !isDefaultOrDerived(guest, change))
    .flatMap((change): readonly KeyValue[] => {
      const all =
        change.entry === 'tags'
          ? [[['tags'], tags.length === 0 ? undefined : tags] as const]
          : listGuestValues(versions, change)
      // What the lab does not name yet can only add something.
      return all.filter(([, value]) => change.wanted !== undefined || value !== undefined)
    })
    .filter(
      ([path, value]) =>
        !isDeepStrictEqual(path.join() === 'create,storage' ? plan.storage : getValue(versions.working, path), value),
    )
    .filter(([path, value]) => typeof value !== 'string' || !mayContainSecret(`${path.at(-1)}: ${value}`))
  // The keys of the NICs, and those of the start order, are valid only together.
  const groups = groupByKey(values, ([path]) =>
    path[0] === 'addresses'
      ? 'addresses'
      : path
          .slice(0, 3)
          .join('.')
          .replace(/startDelay|shutdownTimeout/, 'order'),
  )
  return [...groups].map(([key, group]) => ({
    subject: `${key} of ${host.name}`,
    file: `guests/${host.name}.yaml`,
    update: (file) => group.reduce((value, each) => setGuestValue(defaults, value, each), file),
  }))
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
    /^(?:swap: 512|onboot: 1)$/.test(`${entry}: ${actual}`) ||
    (isCreated && isSetAtCreation)
  )
}
