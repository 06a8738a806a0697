/**
 * The backup job that a guest has between leaving the lab and its destruction, which may fail or be postponed. It is a copy
 * of the lab's job, so it prunes nothing that this one would have kept. The lab does not render it, because a job that
 * names a destroyed guest fails. Pure.
 */
import { splitPveSectionConfig, type PveSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import { pveSectionConfigFormat } from '../../../bundle/entries/pve-formats.ts'
import { coversGuest, parseBackupJobs } from './backup-coverage.ts'

const idPrefix = 'quorate-leaving-'

export function isLeavingJob({ id }: Pick<PveSection, 'id'>): boolean {
  return new RegExp(`^${idPrefix}\\d+$`).test(id)
}

/** The guests that have such a job. `jobsCfg` is the text of jobs.cfg. */
export function listVmidsWithLeavingJob(jobsCfg: string): readonly number[] {
  const jobs = parseBackupJobs(jobsCfg).filter(isLeavingJob)
  return jobs.map(({ id }) => Number(id.slice(idPrefix.length)))
}

/** Returns the ID of the guest's job, unless that is missing or disabled. */
export function findActiveLeavingJob(jobsCfg: string, vmid: number): string | undefined {
  return parseBackupJobs(jobsCfg).find((job) => job.id === `${idPrefix}${vmid}` && coversGuest(job, { vmid }))?.id
}

/** Returns jobs.cfg with a copy of `job` for this guest alone, which replaces an earlier copy. */
export function addLeavingJob(jobsCfg: string, job: PveSection, guest: { name: string; vmid: number }): string {
  const { name, vmid } = guest
  const changes = new Map([
    ['all', undefined],
    ['exclude', undefined],
    ['comment', `quorate removes this job once ${name} is destroyed or back in the lab`],
    ['vmid', String(vmid)],
  ])
  const copy = pveSectionConfigFormat.withFields(job.text, changes).replace(/^.*/, `vzdump: ${idPrefix}${vmid}`)
  return `${copy}\n${removeLeavingJob(jobsCfg, vmid)}`
}

export function removeLeavingJob(jobsCfg: string, vmid: number): string {
  const others = splitPveSectionConfig(jobsCfg).filter(({ section }) => section?.id !== `${idPrefix}${vmid}`)
  return others.map(({ raw }) => raw).join('')
}
