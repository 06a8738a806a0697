/**
 * Reads the JSON documents of a review. The pull request's author controls them, so each is validated against its
 * schema and otherwise untrusted.
 */
import { constants } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import type { CommitsSinceDeployment } from '../../bundle/revisions/undeployed-commits.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { Problem } from '../../definition/problem.ts'
import { failed, type FailureError } from '../../failure.ts'
import type { RolloutPlan } from '../../rollout/rollout.ts'
import type { RehearsalReport } from '../../rehearsal/report.ts'
import { findJsonOutputSchemaViolation, type JsonOutputSchemaName } from '../validate-document.ts'
import { truncateWithCount } from '../markdown/markdown.ts'
import type { RequirementReport } from '../text/requirements-text.ts'
import type { ReviewData } from '../review-data.ts'

/** A lab of two thousand hosts produces about 10 MB. */
const maxFileBytes = 64 * 1024 * 1024

interface ProblemsDocument {
  readonly lab: string | null
  readonly problems: readonly Problem[]
  readonly requirements?: readonly RequirementReport[] | null
}

type ChangesDocument = Omit<NonNullable<ReviewData['changes']>, 'base'> & {
  readonly lab: string
  readonly code: readonly string[]
  readonly base: { readonly commit: string | null }
  readonly sinceDeployed: CommitsSinceDeployment | null
}

/**
 * Reads problems.json, changes.json, rollout.json and rehearsal.json. A missing or empty file counts as not produced.
 * Throws a FailureError (exit 4) for an invalid one.
 */
export async function readReviewFolder(folder: string): Promise<Omit<ReviewData, 'head' | 'artifact'>> {
  const [problems, changes, plan, rehearsal] = await Promise.all([
    readDocument<ProblemsDocument>(folder, 'problems'),
    readDocument<ChangesDocument>(folder, 'changes'),
    readDocument<RolloutPlan>(folder, 'rollout'),
    readDocument<RehearsalReport>(folder, 'rehearsal'),
  ])
  return {
    lab: problems?.lab ?? changes?.lab ?? null,
    problems: problems?.problems ?? null,
    requirements: problems?.requirements ?? null,
    changes: changes === null ? null : { ...changes, base: changes.base.commit },
    code: changes?.code ?? [],
    plan,
    rehearsal,
  }
}

async function readDocument<Document>(folder: string, name: JsonOutputSchemaName): Promise<Document | null> {
  const file = join(folder, `${name}.json`)
  const text = await readRegularFile(file)
  if (text === null || text === '') return null
  let document: unknown
  try {
    document = JSON.parse(text)
  } catch (error) {
    throw unreadableError(file, 'the file is not valid JSON', error)
  }
  const violation = findJsonOutputSchemaViolation(name, document)
  if (violation !== null) throw unreadableError(file, truncateWithCount(sanitizeForDisplay(violation), 300))
  return document as Document
}

/** Refuses symbolic links, because a link could expose any file of the machine in the comment. */
async function readRegularFile(file: string): Promise<string | null> {
  const handle = await open(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK).catch(
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return null
      throw unreadableError(file, error.code === 'ELOOP' ? 'the file is a symbolic link' : error.message, error)
    },
  )
  if (handle === null) return null
  try {
    const stat = await handle.stat()
    if (!stat.isFile()) throw unreadableError(file, 'the path is not a regular file')
    if (stat.size > maxFileBytes)
      throw unreadableError(file, `the file has ${stat.size} bytes, and the limit is ${maxFileBytes}`)
    return await handle.readFile('utf8')
  } finally {
    await handle.close()
  }
}

function unreadableError(file: string, reason: string, cause?: unknown): FailureError {
  return failed('malformed-document', file, {
    what: `the review cannot be read: ${reason}`,
    now: 'nothing was sent',
    next: 'see the log of the run that wrote the file; it is the --json output of check, diff, plan or rehearse',
    cause,
  })
}
