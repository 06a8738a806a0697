/** Removes from the imported guests each setting with which the first deployment would change the guest. */
import type { Host, ImportRemark, Lab } from '../../../renderers/renderer.ts'
import { locateGuestNic } from '../../../renderers/shared/network/attachments.ts'
import { isGuestConfigPath, parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { formatGuestKey } from '../../../renderers/shared/guests/keys.ts'
import { formatNicId, nicKind } from '../../../renderers/shared/guests/nics.ts'
import type { ImportFileComparison } from './compare-files.ts'
import { listCreateSettings, removeCreateSetting, type CreateSettingPath } from './guest-create-settings.ts'
import { removeCreateSettingFromGuest } from './prune-lab.ts'

/** Renders a lab and compares it with the hosts. Null if the lab has an error. */
type LabComparer = (lab: Lab) => readonly ImportFileComparison[] | null

export function removeSettingsThatChangeGuests(found: Lab, compare: LabComparer, remarks: ImportRemark[]): Lab {
  const differing = findDifferingGuests(found, compare(found) ?? [])
  if (differing.size === 0) return found
  const hosts = Object.values(found.hosts).map((host) => {
    return [host.name, withoutInheritedNicSettings(found, host, differing.get(host.name)?.changes ?? [])] as const
  })
  return removeCreateSettings({ ...found, hosts: Object.fromEntries(hosts) }, compare, remarks)
}

/** A NIC that differs has another MTU than its network, or lacks the network's gateway. */
function withoutInheritedNicSettings({ networks }: Lab, host: Host, changes: readonly string[]): Host {
  const addresses = Object.values(host.addresses).map((attachment) => {
    const key = `+${formatGuestKey(nicKind, formatNicId(locateGuestNic({ networks }, attachment)))}:`
    const differs = changes.some((line) => line.startsWith(key))
    return [attachment.network, differs ? { ...attachment, inherit: false as const } : attachment] as const
  })
  return { ...host, addresses: Object.fromEntries(addresses) }
}

/**
 * Starts each differing guest with no settings, and adds back those that change nothing. All guests are tried in the
 * same rendering, so the number of renderings does not grow with the number of guests.
 */
function removeCreateSettings(found: Lab, compare: LabComparer, remarks: ImportRemark[]): Lab {
  const differing = findDifferingGuests(found, compare(found) ?? [])
  if (differing.size === 0) return found
  const settings = new Map([...differing.keys()].map((name) => [name, listCreateSettings(found.hosts[name]!)]))
  const omitted = new Map(settings)
  const rounds = Math.max(...[...settings.values()].map(({ length }) => length))
  for (let round = 0; round < rounds; round++) {
    const trial = new Map(
      [...omitted].map(([name, paths]) => [name, paths.filter((path) => path !== settings.get(name)?.[round])]),
    )
    const files = compare(withoutSettings(found, trial))
    const stillDiffering = files === null ? differing : findDifferingGuests(found, files)
    for (const [name, paths] of trial) if (!stillDiffering.has(name)) omitted.set(name, paths)
  }
  let lab = withoutSettings(found, omitted)
  const files = compare(lab)
  const irreconcilable = files === null ? differing : findDifferingGuests(lab, files)
  for (const [name, file] of differing) {
    const guest = `the guest "${name}" (${found.hosts[name]?.guest?.vmid})`
    const changes =
      (irreconcilable.get(name) ?? file).changes?.join(' ').replaceAll(formatGuestKey(nicKind, ''), 'NIC on ') ?? ''
    const keys = omitted.get(name)?.map((path) => path.join('.')) ?? []
    const what = irreconcilable.has(name) ? '"create"' : keys.join(', ')
    if (irreconcilable.has(name)) lab = removeCreateSettingFromGuest(lab, name)
    const message = `${guest} was imported without ${what}, because a deployment would otherwise change the guest (${changes})`
    remarks.push({ at: { host: file.host, path: file.path, line: 0 }, message })
  }
  return lab
}

function findDifferingGuests(
  lab: Lab,
  files: readonly ImportFileComparison[],
): ReadonlyMap<string, ImportFileComparison> {
  const differing = files.filter(({ path, same }) => isGuestConfigPath(path) && same === 'other')
  return new Map(
    Object.values(lab.hosts).flatMap(({ name, guest }) => {
      const file = differing.find(({ path }) => parseGuestConfigPath(path)?.vmid === guest?.vmid)
      return file === undefined || guest?.create === undefined ? [] : [[name, file] as const]
    }),
  )
}

function withoutSettings(lab: Lab, settings: ReadonlyMap<string, readonly CreateSettingPath[]>): Lab {
  const hosts = Object.values(lab.hosts).map((host): readonly [string, Host] => {
    // From the end, so that removing a list item does not shift those that are yet to be removed.
    return [host.name, (settings.get(host.name) ?? []).reduceRight(removeCreateSetting, host)]
  })
  return { ...lab, hosts: Object.fromEntries(hosts) }
}
