/**
 * Pauses the pruning of a job in jobs.cfg. The job gets keep-all=1, because without a retention Proxmox VE would apply
 * the storage's (pve-manager 9.2.11, VZDump.pm). Its own retention waits at the end of its comment, so that one write
 * changes both, and the web interface shows the reason.
 */
import { parsePveSectionProperty } from './parse-pve-sections.ts'

const keepAllRetention = 'keep-all=1'

/** Has no colon or percent sign, which Proxmox VE would encode. */
const note = / ?\[quorate has paused pruning; since=(\d+) retention=(\S*)\]/

/** Returns the Unix time in seconds, or null if the job is not paused. `job` is the text of its section. */
export function readPauseTime(job: string): number | null {
  const since = note.exec(job)?.[1]
  return since !== undefined && readProperty(job, 'prune-backups') === keepAllRetention ? Number(since) : null
}

/** A job that keeps all backups anyway stays as it is. */
export function pausePruning(job: string, since: number): string {
  const running = resumePruning(job)
  const retention = readProperty(running, 'prune-backups') ?? ''
  if (retention === keepAllRetention) return running
  const added = `[quorate has paused pruning; since=${since} retention=${retention.replaceAll(/\s/g, '')}]`
  const comment = `${readProperty(running, 'comment') ?? ''} ${added}`.trim()
  return withProperty(withProperty(running, 'prune-backups', keepAllRetention), 'comment', comment)
}

/** A retention that was set by hand during the pause is kept. Any other section is returned as it is. */
export function resumePruning(job: string): string {
  const retention = note.exec(job)?.[2]
  if (retention === undefined) return job
  const restored = readPauseTime(job) === null ? job : withProperty(job, 'prune-backups', retention)
  return withProperty(restored, 'comment', (readProperty(job, 'comment') ?? '').replace(note, ''))
}

function readProperty(job: string, key: string): string | undefined {
  const pairs = job.split('\n').map(parsePveSectionProperty)
  return pairs.find((pair) => pair?.[0] === key)?.[1]
}

/** An empty value removes the property. */
function withProperty(job: string, key: string, value: string): string {
  const line = value === '' ? '' : `\t${key} ${value}\n`
  const existing = new RegExp(String.raw`^[ \t]+${key}(?:[ \t][^\n]*)?\n`, 'm')
  return existing.test(job) ? job.replace(existing, () => line) : `${job}${line}`
}
