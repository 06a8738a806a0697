/** Removes from the imported guests each setting with which the first deployment would change the guest. */
import type { Host, ImportRemark, Lab, Attachment } from '../../../renderers/renderer.ts'
import { locateGuestNic } from '../../../renderers/shared/network/attachments.ts'
import { isGuestConfigPath, parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { formatGuestKey } from '../../../renderers/shared/guests/keys.ts'
import { formatNicId, nicKind } from '../../../renderers/shared/guests/nics.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'
import type { ImportFileComparison } from './compare-files.ts'
import { listCreateSettings, removeCreateSetting, removeCreate, type CreateSettingPath } from './prune-lab.ts'

/** Renders a lab and compares it with the hosts. Null if the lab has an error. */
export type LabComparer = (lab: Lab) => readonly ImportFileComparison[] | null

export function removeSettingsThatChangeGuests(found: Lab, compare: LabComparer, remarks: ImportRemark[]): Lab {
  const differing = findDifferingGuests(found, compare(found) ?? [])
  if (differing.size === 0) return found
  const hosts = mapValues(found.hosts, (host) => stopNicsInheriting(found, host, differing.get(host.name)))
  return removeCreateSettings({ ...found, hosts }, compare, remarks)
}

/** A NIC that differs has another MTU than its network, or lacks the network's gateway. */
function stopNicsInheriting(lab: Lab, host: Host, file: ImportFileComparison | undefined): Host {
  const addresses = mapValues(host.addresses, (nic): Attachment => {
    const key = `+${formatGuestKey(nicKind, formatNicId(locateGuestNic(lab, nic)))}:`
    return file?.changes?.some((line) => line.startsWith(key)) === true ? { ...nic, inherit: false } : nic
  })
  return { ...host, addresses }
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
    if (irreconcilable.has(name)) lab = removeCreate(lab, name)
    const message = `${guest} was imported without ${what}, because a deployment would otherwise change the guest (${changes})`
    remarks.push({ at: { host: file.host, path: file.path, line: 0 }, message })
  }
  return lab
}

function findDifferingGuests(lab: Lab, files: readonly ImportFileComparison[]): Map<string, ImportFileComparison> {
  const differing = files.filter(({ path, same }) => isGuestConfigPath(path) && same === 'other')
  const byGuest = new Map<string, ImportFileComparison>()
  for (const { name, guest } of Object.values(lab.hosts)) {
    const file = differing.find(({ path }) => parseGuestConfigPath(path)?.vmid === guest?.vmid)
    if (file !== undefined && guest?.create !== undefined) byGuest.set(name, file)
  }
  return byGuest
}

function withoutSettings(lab: Lab, settings: ReadonlyMap<string, readonly CreateSettingPath[]>): Lab {
  // From the end, so that removing a list item does not shift those that are yet to be removed.
  const hosts = mapValues(lab.hosts, (host) => (settings.get(host.name) ?? []).reduceRight(removeCreateSetting, host))
  return { ...lab, hosts }
}
