/** The newest backup of a guest, and whether its node has room for a copy of it. Changes nothing. */
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { apiRows, spareMemory, textOf, type LiveGuest, type Row } from '../cluster/api.ts'
import { printed, type Commands } from '../host/commands.ts'
import { configIn, needsOf, type Config } from './copy-config.ts'

export interface Backup {
  /** "safe:backup/ct/110/2026-01-04T02:30:00Z". */
  readonly volume: string
  readonly config: Config
  /** Where the copy goes, and how large all its disks are. */
  readonly storage: string
  readonly diskGiB: number
  /** Backup storages that could not be searched. */
  readonly offline: readonly string[]
}

const gibibyte = 2 ** 30

/** Throws a FailureError where there is none, or no room. */
export async function findBackup(commands: Commands, { node, vmid }: LiveGuest): Promise<Backup> {
  const no = (code: FailureCode, what: string, next: string) =>
    new FailureError({ code, what, where: node, now: 'nothing was restored', next }, 4)
  const stores = await apiRows(commands, node, `/nodes/${node}/storage`, '--enabled', '1')
  const found: Row[] = []
  const forBackups = stores.filter(({ content }) => textOf(content).includes('backup'))
  const offline = forBackups.filter(({ active }) => textOf(active) === '0').map(({ storage }) => textOf(storage))
  for (const { storage } of forBackups.filter((each) => !offline.includes(textOf(each['storage'])))) {
    const path = `/nodes/${node}/storage/${textOf(storage)}/content`
    found.push(...(await apiRows(commands, node, path, '--content', 'backup', '--vmid', String(vmid))))
  }
  const volume = textOf(found.toSorted((a, b) => Number(b['ctime']) - Number(a['ctime']))[0]?.['volid'])
  if (volume === '' && offline.length > 0)
    throw no(
      'backup-not-found',
      `no backup of guest ${vmid} was found, and ${offline.join(', ')} is offline`,
      `see "pvesm status" on ${node}`,
    )
  if (volume === '')
    throw no('backup-not-found', `guest ${vmid} has no backup`, `make one: vzdump ${vmid} --storage STORAGE`)
  const config = configIn(
    printed(node, `reading ${volume}`, await commands.ask(node, ['pvesm', 'extractconfig', volume])),
  )
  const { diskBytes, memoryBytes, storage } = needsOf(config)
  if (Number.isNaN(diskBytes))
    throw no(
      'backup-unusable',
      `${volume} does not say how large its disks are`,
      'give each disk a size, and make a new backup',
    )
  const store = stores.find((each) => each['storage'] === storage) ?? {}
  const room = [
    ['of memory', memoryBytes, await spareMemory(commands, node)],
    [`on "${storage}"`, diskBytes, Number(store['avail']) - Number(store['total']) / 10],
  ] as const
  for (const [what, needed, spare] of room) {
    if (needed <= spare) continue
    const [more, less] = [needed, Math.max(0, spare || 0)].map((bytes) => `${(bytes / gibibyte).toFixed(1)} GiB`)
    throw no(
      'restore-no-capacity',
      `a copy needs ${more} ${what}, and ${node} can spare ${less}`,
      'make room there, and run again',
    )
  }
  return { volume, config, storage, diskGiB: Math.ceil(diskBytes / gibibyte), offline }
}
