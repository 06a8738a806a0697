/** Reviews the demo's change, and saves its plan and the comment that its pull request would get. */
import { spawnSync } from 'node:child_process'
import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { canonicalJson } from '../../lib/bundle/canonical.ts'
import { listRenderedFileChanges } from '../../lib/bundle/compare.ts'
import { buildFileDiffs } from '../../lib/bundle/diff.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import { summarizeFileChangeCounts, summarizeFileDiff } from '../../lib/review/changes-summary.ts'
import { reviewCommentBody } from '../../lib/review/markdown/review-comment.ts'
import { addPredictedDuration } from '../../lib/review/predict-duration.ts'
import { buildPlanJsonOutput } from '../../lib/review/rollout-document.ts'
import { formatHostList } from '../../lib/review/rollout-rows.ts'
import { formatFileDiffs } from '../../lib/review/text/changes-text.ts'
import { formatRolloutPlan } from '../../lib/review/text/rollout-text.ts'
import { planRollout } from '../../lib/rollout/plan.ts'
import { listJumpHosts } from '../../lib/rollout/planner-options.ts'
import { buildWorkingTreeReview } from '../working-tree-review.ts'
import { demoIndent, indentDemoText, printDemoText, type DemoContext, type DemoRun } from './demo-output.ts'

type Review = Awaited<ReturnType<typeof buildWorkingTreeReview>>

/** Saves what `comment --dry-run --lab LAB --base BASE` prints. */
export async function saveComment(context: DemoContext, lab: string, base: string): Promise<void> {
  await writeComment(context, await reviewSilently(context, lab, base))
}

function reviewSilently({ columns }: DemoContext, lab: string, base: string): Promise<Review> {
  return buildWorkingTreeReview(lab, base, { out: () => {}, note: () => {}, colour: false, columns, live: false })
}

async function writeComment({ folder }: DemoContext, review: Review): Promise<string> {
  const body = reviewCommentBody({ ...review, head: null, artifact: null }, null)
  await writeFile(join(folder, 'comment.md'), body)
  return body
}

/**
 * Reviews the addition of `file`, which is already in the demo's lab. A review compares with a commit, so the lab gets
 * a temporary repository. Returns null if git does not run.
 */
export async function saveCommentOnNewFile(context: DemoContext, file: string): Promise<string | null> {
  const repository = await mkdtemp(join(tmpdir(), 'quorate-demo-'))
  const lab = join(repository, 'lab')
  try {
    await cp(context.lab, lab, { recursive: true })
    if (!commitAllExcept(repository, `lab/${file}`)) return null
    const review = await reviewSilently(context, lab, 'HEAD')
    // The example lab has no secrets.yaml, but no secret is missing, because the demo generates them.
    return await writeComment(context, {
      ...review,
      changes: review.changes && { ...review.changes, unsetSecrets: [] },
    })
  } finally {
    await rm(repository, { recursive: true, force: true })
  }
}

/** Ignores the user's git settings, which may sign commits, run hooks or convert line endings. */
function commitAllExcept(repository: string, path: string): boolean {
  const env = { PATH: process.env['PATH'], HOME: repository, GIT_CONFIG_NOSYSTEM: '1' }
  const commands = [
    ['init'],
    ['config', 'core.autocrlf', 'false'],
    ['add', '.', `:!${path}`],
    ['-c', 'user.name=demo', '-c', 'user.email=demo@example.lab', 'commit', '-m', 'Describe the lab'],
  ]
  return commands.every((words) => spawnSync('git', words, { cwd: repository, env }).status === 0)
}

/** If verbose, also prints the diff and the plan. A refused plan is always printed. */
export async function savePlan(run: DemoRun, before: LabRendering, after: LabRendering): Promise<void> {
  const { renderers, colour, verbose } = run
  const changes = listRenderedFileChanges(before, after)
  if (verbose) run.print(`\n${indentDemoText(formatFileDiffs(buildFileDiffs(before, after, changes), { colour }))}\n`)

  const planned = planRollout(before, after, changes, renderers, { last: listJumpHosts(after) })
  const result = addPredictedDuration(planned, { before, after, renderers })
  const document = buildPlanJsonOutput(result, before.hosts, after)
  await writeFile(join(run.folder, 'plan.json'), `${canonicalJson(document)}\n`)
  if (!verbose && result.kind !== 'refused') return

  const options = { columns: run.columns - demoIndent, colour, from: null, to: null, lines: () => null, verbose: true }
  run.print(`${indentDemoText(formatRolloutPlan(result, options))}\n`)
}

const maxListedFiles = 5

export function printChangedFiles(context: DemoContext, before: LabRendering, after: LabRendering): void {
  const diffs = buildFileDiffs(before, after, listRenderedFileChanges(before, after))
  const lines = diffs
    .slice(0, maxListedFiles)
    .map((diff) => `${sanitizeForDisplay(diff.path)}  ${summarizeFileDiff(diff)}  on ${formatHostList(diff.hosts)}\n`)
  if (diffs.length > maxListedFiles) lines.push(`… in all, ${summarizeFileChangeCounts(diffs)}\n`)
  printDemoText(context, `\n${lines.join('')}\n`, 2)
}
