/** The record of what the lab's jobs pruned in the places that they have left. It is one line of JSON. */
import type { Session } from '../../../hosts/session.ts'
import { inspectFilesOnHost } from '../../../hosts/state/inspect.ts'
import type { FormerJob } from './backup-loss.ts'

const path = '/etc/pve/quorate/former-backup-jobs'

/** Ignores what it cannot understand, which only makes the checks stricter. */
export async function readFormerJobs(session: Session, node: string): Promise<readonly FormerJob[]> {
  const { texts } = await inspectFilesOnHost(node, session, [], [path])
  try {
    return [JSON.parse(Buffer.from(texts[path] ?? '', 'latin1').toString()) as unknown].flat().filter(isFormerJob)
  } catch {
    return []
  }
}

function isFormerJob(value: unknown): value is FormerJob {
  const { id, place, retention, vmids } = (value ?? {}) as Partial<Record<keyof FormerJob, unknown>>
  return [id, place, retention].every((text) => typeof text === 'string') && Array.isArray(vmids)
}

/** A job that leaves a place again replaces its earlier entry. */
export function formatFormerJobs(earlier: readonly FormerJob[], leaving: readonly FormerJob[]): string {
  const all = new Map([...earlier, ...leaving].map((job) => [`${job.id} ${job.place}`, job]))
  return JSON.stringify([...all.values()])
}
