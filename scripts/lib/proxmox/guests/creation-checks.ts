/** What must hold before a guest is created. The checks run with the plan, and again right before the creation. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { describeGuestKeyWithoutArticle, isDiskKey, parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { normalizeGuestConfig } from '../../../../renderers/shared/guests/view.ts'
import { findLargerDisks, parseMebibytes } from '../../bundle/guests/keep-guest-disks.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import { isBackupVolume } from '../backups.ts'
import { listClusterGuests } from '../guests.ts'
import type { PveQueryRunner } from '../pvesh.ts'
import { pmxcfsGuestPath } from '../read-files.ts'
import { listNodeStorages, queryImageSizeBytes } from '../storages.ts'
import type { GuestCreationQueries } from './creation-queries.ts'
import { adviseOnLostGuests } from './recovery-advice.ts'
import { listVmidVolumes } from './volumes.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { kindOf } from '../guest-kinds.ts'

export interface GuestCreationCheck {
  /** Throws a FailureError to refuse. */
  readonly check: () => Promise<void> | void
  /** A step that sets up a storage may resolve its refusal. */
  readonly needsStorage?: true
}

/** What protects the backups of an earlier guest with the same VMID. */
export interface NewGuestBackupPolicy {
  /** The storage of the guest's backup job. */
  readonly backupStorage?: string | undefined
  /** The user has asked for an empty guest, whatever backups there are. */
  readonly isEmptyWanted?: boolean
}

export function findBackupPolicy(
  { guestOrder, isRehearsal }: LabRendering,
  createEmpty: readonly string[] | undefined,
  host: string,
): NewGuestBackupPolicy {
  const backupStorage =
    isRehearsal === true ? undefined : guestOrder?.find(({ name }) => name === host)?.backup?.storage
  return { backupStorage, isEmptyWanted: createEmpty?.includes(host) === true }
}

type RunHosts = Pick<ReadonlySet<string>, 'has'>

export function listCreationChecks(
  { commands, listsAllVmids }: GuestCreationQueries,
  host: string,
  guest: GuestCreationPlan,
  hostsInRun: RunHosts,
  { isEmptyWanted = false, backupStorage }: NewGuestBackupPolicy = {},
): readonly GuestCreationCheck[] {
  const { node, download, vendorData } = guest
  const snippets = { storage: vendorData?.volume.split(':')[0] ?? '', content: 'snippets' }
  const files = [
    ...(download === undefined ? [] : [{ ...download, node }]),
    ...(vendorData?.nodes ?? []).filter((each) => hostsInRun.has(each)).map((each) => ({ ...snippets, node: each })),
  ]
  return [
    { check: () => refuseLeftoverVolumes(commands, host, guest, { listsAllVmids, isEmptyWanted }) },
    ...(isEmptyWanted || backupStorage === undefined
      ? []
      : [{ check: () => refuseUnreadableBackups(commands, host, node, backupStorage), needsStorage: true as const }]),
    { check: () => refuseLargeImage(commands, host, guest) },
    { check: () => refuseLargeTemplate(commands, host, guest) },
    { check: () => refuseExcludedVendorNodes(host, guest, hostsInRun) },
    ...files.map((file) => ({
      check: () => refuseUnsuitableStorage(commands, host, file),
      needsStorage: true as const,
    })),
  ]
}

/** Restoring or deleting the new guest would treat the volumes of an earlier guest with its VMID as its own. */
async function refuseLeftoverVolumes(
  commands: PveQueryRunner,
  host: string,
  { node, vmid }: GuestCreationPlan,
  { listsAllVmids, isEmptyWanted }: { readonly listsAllVmids: boolean; readonly isEmptyWanted: boolean },
): Promise<void> {
  const all = await listVmidVolumes(commands, node, vmid, listsAllVmids ? {} : { vmid })
  const volumes = all.filter((id) => !isEmptyWanted || !isBackupVolume(id))
  if (volumes.length === 0) return
  const volumeList =
    volumes.length > 3 ? `${volumes.slice(0, 3).join(', ')} and ${volumes.length - 3} more` : volumes.join(', ')
  throw refused('guest-conflict', host, {
    what: `${host} would get VMID ${vmid}, but an earlier guest with that VMID left ${volumeList} behind`,
    next: `if ${host} is new, give it another VMID in guests/${host}.yaml (quorate next vmid); if it is lost, ${adviseOnLostGuests([host], { canCreate: volumes.every(isBackupVolume) })}`,
  })
}

async function refuseUnreadableBackups(
  commands: PveQueryRunner,
  host: string,
  node: string,
  storage: string,
): Promise<void> {
  if ((await listNodeStorages(commands, node)).some(({ id, isActive }) => id === storage && isActive)) return
  throw refused('backup-storage-unreadable', host, {
    what: `${node} cannot read the backup storage "${storage}", so quorate cannot tell whether ${host} is new or lost`,
    next: `bring the storage online (pvesm status) and deploy again; if ${host} is lost, ${adviseOnLostGuests([host])}`,
  })
}

/** Proxmox VE would create the VM, fail to shrink the disk, and exit with 0. */
async function refuseLargeImage(
  commands: PveQueryRunner,
  host: string,
  { node, image }: GuestCreationPlan,
): Promise<void> {
  if (image === undefined) return
  const gibibytes = Math.ceil((await queryImageSizeBytes(commands, node, image.volume)) / 2 ** 30)
  if (gibibytes <= image.diskGiB) return
  throw refused('guest-create-failed', host, {
    what: `the image ${image.volume} needs ${gibibytes} GiB, but the disk of ${host} has only ${image.diskGiB} GiB`,
    next: `write  disk: ${gibibytes}GiB  or more under "create" in guests/${host}.yaml`,
  })
}

/** A clone gets the disks of its template, and they cannot shrink. The creation reports a template that is missing. */
async function refuseLargeTemplate(
  commands: PveQueryRunner,
  host: string,
  { node, tool, clone, settings = [] }: GuestCreationPlan,
): Promise<void> {
  if (clone === undefined || ![...parseGuestLines(settings.join('\n')).keys()].some(isDiskKey)) return
  const template = (await listClusterGuests(commands, node)).find(({ vmid }) => vmid === clone.source)
  if (template?.type !== kindOf({ tool }).type) return
  const [config = ''] = (await readPmxcfsFiles(commands, node, [pmxcfsGuestPath(template)])).values()
  const [disk] = findLargerDisks(`${settings.join('\n')}\n`, normalizeGuestConfig(config))
  if (disk === undefined) return
  const label = describeGuestKeyWithoutArticle(disk.key)
  throw refused('guest-create-failed', host, {
    what: `the ${label} of ${host} would have ${disk.wanted}iB, but that of template ${clone.source} has ${disk.size}iB, and a disk cannot shrink`,
    next: `write  disk: ${Math.ceil(parseMebibytes(disk.size) / 1024)}GiB  or more for that disk in guests/${host}.yaml`,
  })
}

function refuseExcludedVendorNodes(host: string, { vendorData }: GuestCreationPlan, hostsInRun: RunHosts): void {
  const excluded = (vendorData?.nodes ?? []).filter((node) => !hostsInRun.has(node)).join(', ')
  if (excluded === '') return
  throw refused('node-excluded', host, {
    what: `${host} needs its cloud-init data on every node, but this run does not include ${excluded}`,
    next: `deploy again once ${excluded} can be included, or remove "cloudInit" from guests/${host}.yaml`,
  })
}

/** The query also mounts a network storage, so that no file is written below its empty mount point. */
async function refuseUnsuitableStorage(
  commands: PveQueryRunner,
  host: string,
  { node, storage, content }: { readonly node: string; readonly storage: string; readonly content: string },
): Promise<void> {
  const found = (await listNodeStorages(commands, node)).find(({ id, isActive }) => id === storage && isActive)
  const contents = found?.content ?? []
  if (contents.includes(content)) return
  const [problem, next] =
    found === undefined
      ? ['is not available', `check the storage on ${node} (pvesm status), or use another one, then deploy again`]
      : [
          `does not have the content type ${content}`,
          `run on ${node}, then deploy again: pvesm set ${storage} --content ${[...contents, content].join(',')}`,
        ]
  const what = `${host} needs the storage "${storage}" on ${node}, which ${problem}`
  throw refused('guest-create-failed', host, { what, next })
}
