/** The record in /var/lib/quorate/left-out, which says why a host lacks the lab's version of some applications. */
import { canonicalJson } from '../../bundle/canonical.ts'
import type { CommitSummary } from '../../bundle/revisions/git.ts'

export interface ApplicationMark {
  readonly name: string
  /** Identifies the files, settings and secrets that were not deployed. */
  readonly digest: string
  /** Those of the failure. */
  readonly code: string
  readonly what: string
  /** Set if its step has not started, so that every run tries again. */
  readonly isRetried?: true
  /** Set if it has failed on this other host. The mark counts only in a run that lacks that host. */
  readonly failedOn?: string
  /** The commits that have made the change, newest first. Absent if they are not known. */
  readonly revert?: readonly CommitSummary[]
}

/** Empty for a host that needs no record. */
export function formatLeftOutRecord(applications: readonly ApplicationMark[]): string {
  return applications.length === 0 ? '' : `${canonicalJson({ format: 1, applications })}\n`
}

/** Ignores a record that is damaged or of a later format, because repeating a step is safe. */
export function parseLeftOutRecord(json = ''): readonly ApplicationMark[] {
  try {
    const { format, applications } = JSON.parse(json) as { format: unknown; applications: ApplicationMark[] }
    return format === 1 && applications.every(isMark) ? applications : []
  } catch {
    return []
  }
}

function isMark({ name, digest, code, what, revert = [] }: ApplicationMark): boolean {
  const hasCommits = revert.every(
    ({ commit, subject }) => /^[\da-f]{40,64}$/.test(commit) && typeof subject === 'string',
  )
  return hasCommits && [name, digest, code, what].every((text) => typeof text === 'string')
}
