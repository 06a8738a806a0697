/** Imports the backup jobs that the lab can express. They keep their IDs, and the settings that the lab does not name. */
import type { ImportedService, Lab } from '../../renderer.ts'
import { parsePvePropertyString } from '../../shared/formats/parse-property-string.ts'
import { parsePveSections, type PveConfigFileSection } from '../../shared/formats/parse-pve-sections.ts'
import { resumePruning } from '../../shared/formats/paused-pruning.ts'
import type { ProxmoxService } from '../schema.ts'
import { findGuestNameByVmid } from './read-users.ts'

type Backups = NonNullable<ProxmoxService['backups']>

export interface ImportedBackups {
  readonly backups: Backups | undefined
  readonly guestBackups: NonNullable<ImportedService['guestBackups']>
  readonly remarks: readonly { readonly line: number; readonly message: string }[]
}

const retentionKeys: ReadonlyMap<string, string> = new Map([
  ['keep-daily', 'days'],
  ['keep-weekly', 'weeks'],
  ['keep-monthly', 'months'],
  ['keep-yearly', 'years'],
])

/** `isValid` says whether the lab accepts the value of "backups". */
export function importBackupJobs(text: string, lab: Lab, isValid: (backups: Backups) => boolean): ImportedBackups {
  let backups: Backups | undefined
  const guestBackups: Record<string, 'daily' | 'weekly'> = {}
  const remarks = parsePveSections(text)
    .filter(({ type }) => type === 'vzdump')
    .flatMap((found) => {
      const job = { ...(parsePveSections(resumePruning(found.text))[0] ?? found), line: found.line }
      const remark = (message: string) => [{ line: job.line, message: `the backup job "${job.id}" ${message}` }]
      const interval = job.value('schedule').startsWith('sun ') ? 'weekly' : 'daily'
      const guests = job.list('vmid').flatMap((vmid) => findGuestNameByVmid(lab, vmid) ?? [])
      const own = readJob(job, lab)
      const next = { ...own, jobs: { ...backups?.jobs, [interval]: job.id } }
      const isCompatible =
        backups === undefined ||
        (backups.jobs?.[interval] === undefined &&
          JSON.stringify({ ...own, jobs: backups.jobs }) === JSON.stringify(backups))
      const reason = [
        job.get('enabled') === '0' && 'it is disabled',
        (job.get('pool') ?? job.get('node')) !== undefined && 'it selects guests by pool or node',
        (own.all === true ? interval === 'weekly' : guests.length === 0) && 'it names no guest of the lab',
        (!isCompatible || guests.some((name) => Object.hasOwn(guestBackups, name))) &&
          'the lab has only one backup storage, time and retention, and one job for each guest',
        !isValid(next) && 'the lab cannot express its schedule or storage',
      ].find((each) => each !== false)
      if (reason !== undefined) return remark(`is left unmanaged, because ${reason}`)
      backups = next
      for (const name of guests) guestBackups[name] = interval
      const supportedKeys = [
        'all',
        'enabled',
        'exclude',
        'schedule',
        'storage',
        'vmid',
        ...(own.keep === undefined ? [] : ['prune-backups']),
      ]
      const left = job.properties.map((each) => each.split(' ')[0] ?? '').filter((key) => !supportedKeys.includes(key))
      return left.length === 0 ? [] : remark(`keeps these settings, which are not in the lab: ${left.join(', ')}`)
    })
  return { backups, guestBackups, remarks }
}

function readJob({ value, list, isSet }: PveConfigFileSection, lab: Lab): Backups {
  const retention = [...parsePvePropertyString(value('prune-backups'))]
  const isExpressible = retention.length > 0 && retention.every(([key]) => retentionKeys.has(key))
  const exclude = list('exclude').map((vmid) => findGuestNameByVmid(lab, vmid) ?? Number(vmid))
  return {
    storage: value('storage'),
    at: value('schedule').replace(/^sun /, ''),
    ...(isExpressible && {
      keep: Object.fromEntries(retention.map(([key, count]) => [retentionKeys.get(key) ?? '', Number(count)])),
    }),
    ...(isSet('all') && { all: true }),
    ...(exclude.length > 0 && { exclude }),
  }
}
