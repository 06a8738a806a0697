/** The durations of the operations that both a deployment and a plan without hosts know about. Pure. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { findStorageDependants } from '../../bundle/guests/storage-dependants.ts'
import {
  addDurations,
  transferTime,
  typicalSeconds,
  typicalTime,
  variableTime,
  type DurationEstimate,
} from '../../rollout/typical-times.ts'

export function estimatePackageInstall(host: string): DurationEstimate {
  return addDurations([typicalTime('installPackages'), variableTime('packages', host)])
}

/** If the guest `exists`, an earlier run has copied its disks. */
export function estimateGuestCreation(
  { packages, hosts }: LabRendering,
  host: string,
  { tool, template, download, image, clone, unmanaged, installer }: GuestCreationPlan,
  exists: boolean,
): DurationEstimate {
  const source = [
    download !== undefined && variableTime('image-download', download.url),
    template !== null && !template.name.includes(':') && variableTime('template-download', template.name),
    (image !== undefined || download?.content === 'import') && variableTime('disk-import', host),
    clone !== undefined && variableTime('clone', host),
  ]
  const isAwaited = unmanaged !== true && installer === undefined
  const needsPackages =
    packages === 'install' && hosts[host]?.parts.some(({ needs }) => Object.keys(needs.packages).length > 0) === true
  return addDurations([
    typicalTime('createGuest'),
    ...(exists ? [] : source),
    isAwaited && typicalTime(tool === 'qm' ? 'firstVmBoot' : 'firstContainerBoot'),
    // A new VM gets the guest agent.
    isAwaited && (needsPackages || tool === 'qm') && estimatePackageInstall(host),
  ])
}

export function estimateMigration(guest: string, restarts: boolean): DurationEstimate {
  return addDurations([transferTime('migration', guest), restarts && typicalTime('rebootGuest')])
}

export function estimateRelocation(
  lab: LabRendering,
  { host, needsMove, restarts }: { readonly host: string; readonly needsMove: boolean; readonly restarts: boolean },
): DurationEstimate {
  const hasDependants = restarts && findStorageDependants(lab, [host]).length > 0
  return addDurations([
    needsMove ? estimateMigration(host, restarts) : typicalTime(restarts ? 'rebootGuest' : 'hostCommands'),
    ...(hasDependants ? [typicalTime('stopGuests'), typicalTime('startGuests')] : []),
  ])
}

/** `changes` counts the nodes that join or leave. */
export function estimateClusterChange(isCreated: boolean, changes: number): DurationEstimate {
  return { seconds: (isCreated ? typicalSeconds.createCluster : 0) + changes * typicalSeconds.changeClusterMember }
}
