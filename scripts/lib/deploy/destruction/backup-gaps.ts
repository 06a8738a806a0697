/** Finds the data that would be deleted with a guest although its final backup lacks it. */
import type { DeploymentRun } from '../../engine/run.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { findDependentSnapshots } from '../../proxmox/guests/backup/dependent-snapshots.ts'
import { describeOmission, listContainerVolumes, type BackupGap } from '../../proxmox/guests/backup/omitted-files.ts'
import { scanVolume } from '../../proxmox/guests/backup/scan-volume.ts'
import type { StorageConfig } from '../../proxmox/storages.ts'
import { listOwnVolumes, type DoomedGuest } from './doomed-guest.ts'
import { includeOrDelete, listConfiguredGaps, sumDiskSizes } from './obstacle-rules.ts'

export interface BackupContents {
  readonly gaps: readonly BackupGap[]
  /** Before compression: the size of a VM's disks, or the minimum size of a container's files. */
  readonly bytes: number
}

type Run = Pick<DeploymentRun, 'session'> & HostCommands

/** `sections` is storage.cfg. Throws a FailureError if the node cannot tell. */
export async function surveyBackupContents(
  run: Run,
  guest: DoomedGuest,
  sections: StorageConfig,
  isOnServer: boolean,
): Promise<BackupContents> {
  const known = [...guest.config.snapshots.keys()]
  const snapshots = await findDependentSnapshots(run.commands, guest.node, listOwnVolumes(guest), sections, known)
  const gaps = [...listConfiguredGaps(guest), ...snapshots]
  if (guest.tool === 'qm') return { gaps, bytes: sumDiskSizes(guest) }

  const files = await surveyContainerFiles(run, guest, isOnServer)
  return { ...files, gaps: [...gaps, ...(await findExcludedPaths(run, guest)), ...files.gaps] }
}

async function findExcludedPaths({ session }: Run, { node }: DoomedGuest): Promise<readonly BackupGap[]> {
  const path = '/etc/vzdump.conf'
  const { texts } = await inspectFilesOnHost(node, session, [], [path])
  const hasExclusions = /^exclude-path\s*:\s*\S/m.test(texts[path] ?? '')
  return hasExclusions ? [{ what: `the files that ${path} on ${node} excludes`, next: includeOrDelete }] : []
}

async function surveyContainerFiles(run: Run, guest: DoomedGuest, isOnServer: boolean): Promise<BackupContents> {
  const { node, vmid, config } = guest
  const own = listOwnVolumes(guest).map(({ source }) => source)

  const gaps: BackupGap[] = []
  let bytes = 0
  for (const volume of listContainerVolumes(config).filter(({ source }) => own.includes(source))) {
    await run.keepLease?.()
    const { findings, minimumBytes } = await scanVolume(run.session, node, volume)
    gaps.push(...findings.flatMap((finding) => describeOmission({ node, vmid, isOnServer }, volume, finding) ?? []))
    bytes += minimumBytes
  }
  return { gaps, bytes }
}
