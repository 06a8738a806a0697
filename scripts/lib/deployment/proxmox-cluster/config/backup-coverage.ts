/** Finds the backup jobs that cover a guest, and the guests that a change would leave without one. Pure. */
import {
  parsePveSections,
  splitPveListValue,
  type PveConfigFileSection,
} from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  parseUserCfgRecords,
  type PveConfigChange,
  type PveConfigFiles,
  type PveConfigProblem,
} from './config-files.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import { findBundleFileByPath } from '../../state/bundle-lookup.ts'
import { backupJobsPath } from '../../../bundle/guests/withhold-guests.ts'

export function coversGuest({ get, isSet, list }: PveConfigFileSection, vmid: string, config: PveConfigFiles): boolean {
  if (isSet('all')) return !list('exclude').includes(vmid)
  const pools = parseUserCfgRecords(config['user.cfg'], 'pool').filter(([name]) => name === get('pool'))
  return [...list('vmid'), ...pools.flatMap(([, , members = '']) => splitPveListValue(members))].includes(vmid)
}

/** Leaves out disabled jobs. */
export function listJobsCoveringGuest(config: PveConfigFiles, vmid: string): readonly PveConfigFileSection[] {
  return parsePveSections(config['jobs.cfg']).filter(
    (job) => job.type === 'vzdump' && job.get('enabled') !== '0' && coversGuest(job, vmid, config),
  )
}

export function isLabBackupJob({ hosts }: Pick<LabRendering, 'hosts'>, { id }: PveConfigFileSection): boolean {
  const isRendered = Object.values(hosts).some(
    (bundle) => findBundleFileByPath(bundle, backupJobsPath)?.entries?.[id] !== undefined,
  )
  return isRendered || /^quorate-(?:daily|weekly)$/.test(id)
}

/** Removing "backup" from a guest's file does not count, because the review shows that. */
export function findGuestsLosingTheirLastJob(
  { before, after }: PveConfigChange,
  ignored: readonly number[],
): readonly PveConfigProblem[] {
  if (before['user.cfg'] === after['user.cfg']) return []
  const members = parseUserCfgRecords(before['user.cfg'], 'pool').flatMap(([, , vmids = '']) =>
    splitPveListValue(vmids),
  )
  return members.flatMap((vmid) => {
    const job = listJobsCoveringGuest(before, vmid).find(({ get }) => get('pool') !== undefined)
    if (job === undefined || ignored.includes(Number(vmid)) || listJobsCoveringGuest(after, vmid).length > 0) return []
    return {
      what: `guest ${vmid} would leave the pool ${job.get('pool')}, and so its only backup job, ${job.id}`,
      fix: 'keep the guest in its pool, or write  backup: daily  in its file',
      accept: `backups@${vmid}`,
    }
  })
}
