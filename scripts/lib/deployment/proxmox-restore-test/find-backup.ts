/**
 * Finds the newest backup of a guest, and checks that its node has the memory and disk space to restore it. Changes
 * nothing.
 */
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import {
  queryPveApi,
  querySpareMemoryBytes,
  pveApiValueToString,
  type PveClusterGuestSummary,
  type PveApiRow,
} from '../proxmox-cluster/pvesh-api.ts'
import { requireCommandSuccess, type HostCommandRunner } from '../host/command-runner.ts'
import { parseGuestConfigEntries, resourcesNeededToRestoreGuest, type GuestConfigEntries } from './guest-config.ts'

export interface RestorableBackup {
  /** The volume ID, for example "safe:backup/ct/110/2026-01-04T02:30:00Z". */
  readonly volume: string
  readonly config: GuestConfigEntries
  /** The storage to restore to. `diskGiB` is the total size of the guest's disks. */
  readonly storage: string
  readonly diskGiB: number
  /** The backup storages that were offline and could not be searched. */
  readonly offline: readonly string[]
}

const gibibyte = 2 ** 30

/** Throws a FailureError if there is no backup, or not enough memory or disk space. */
export async function findRestorableBackup(
  commands: HostCommandRunner,
  { node, vmid }: PveClusterGuestSummary,
): Promise<RestorableBackup> {
  const refusal = (code: FailureCode, what: string, next: string) =>
    new FailureError({ code, what, where: node, now: 'nothing was restored', next }, 4)
  const storages = await queryPveApi(commands, node, `/nodes/${node}/storage`, '--enabled', '1')
  const found: PveApiRow[] = []
  const backupStorages = storages.filter(({ content }) => pveApiValueToString(content).includes('backup'))
  const offline = backupStorages
    .filter(({ active }) => pveApiValueToString(active) === '0')
    .map(({ storage }) => pveApiValueToString(storage))
  for (const { storage } of backupStorages.filter((each) => !offline.includes(pveApiValueToString(each['storage'])))) {
    const path = `/nodes/${node}/storage/${pveApiValueToString(storage)}/content`
    found.push(...(await queryPveApi(commands, node, path, '--content', 'backup', '--vmid', String(vmid))))
  }
  const volume = pveApiValueToString(found.toSorted((a, b) => Number(b['ctime']) - Number(a['ctime']))[0]?.['volid'])
  if (volume === '' && offline.length > 0)
    throw refusal(
      'backup-not-found',
      `no backup of guest ${vmid} was found, and ${offline.join(', ')} is offline`,
      `check "pvesm status" on ${node}`,
    )
  if (volume === '')
    throw refusal('backup-not-found', `guest ${vmid} has no backup`, `create one: vzdump ${vmid} --storage STORAGE`)
  const config = parseGuestConfigEntries(
    requireCommandSuccess(node, `reading ${volume}`, await commands.query(node, ['pvesm', 'extractconfig', volume])),
  )
  const { diskBytes, memoryBytes, storage } = resourcesNeededToRestoreGuest(config)
  if (Number.isNaN(diskBytes))
    throw refusal(
      'backup-unusable',
      `${volume} does not record the size of its disks`,
      'give each disk a size and create a new backup',
    )
  const targetStorage = storages.find((each) => each['storage'] === storage) ?? {}
  const resources = [
    ['of memory', memoryBytes, await querySpareMemoryBytes(commands, node)],
    [`on "${storage}"`, diskBytes, Number(targetStorage['avail']) - Number(targetStorage['total']) / 10],
  ] as const
  for (const [what, needed, spare] of resources) {
    if (needed <= spare) continue
    const [neededText, spareText] = [needed, Math.max(0, spare || 0)].map(
      (bytes) => `${(bytes / gibibyte).toFixed(1)} GiB`,
    )
    throw refusal(
      'restore-no-capacity',
      `the restored guest needs ${neededText} ${what}, but ${node} can spare only ${spareText}`,
      'free up memory or disk space on the node and run again',
    )
  }
  return { volume, config, storage, diskGiB: Math.ceil(diskBytes / gibibyte), offline }
}
