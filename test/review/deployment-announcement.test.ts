import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { maxGitHubCommentChars } from '../../scripts/lib/review/markdown/review-comment.ts'
import {
  deploymentIssueClosingComment,
  deploymentReportBody,
  deploymentSummaryMarkdown,
  deploymentIssueTitle,
  commitStatusDescription,
} from '../../scripts/lib/review/github/announce-deployment.ts'
import { classifyDeploymentResult, isDeploymentSuccessful } from '../../scripts/lib/review/text/deployment-status.ts'
import { revertBranchStates } from '../../scripts/lib/review/github/revert-branch.ts'
import { hostDeployOutcomeLabel } from '../../scripts/lib/review/markdown/outcome-markdown.ts'
import { assertContract } from '../contracts/contract.ts'
import { assertGolden } from '../tools/golden.ts'
import { sampleSurroundings, commit, sampleEndings } from './endings.ts'
import { assertSafeMarkdown } from './markdown-rules.ts'

for (const [name, ending] of Object.entries(sampleEndings)) {
  test(`the deployment summary is safe Markdown, and matches its golden file: ${name}`, async () => {
    const summary = deploymentSummaryMarkdown(ending, sampleSurroundings)
    assertSafeMarkdown(summary, maxGitHubCommentChars)
    assertSafeMarkdown(deploymentReportBody(ending, sampleSurroundings, null), maxGitHubCommentChars)
    assert.not.match(deploymentIssueTitle(ending) + deploymentIssueClosingComment(ending), /evil|someone|\n./)
    assert.ok(commitStatusDescription(classifyDeploymentResult(ending)).length <= 140)
    assertGolden(`review/golden/deployment-${name}.md.txt`, summary)
  })
}

test("the sample outcomes match the contract of deploy's output", () => {
  const outcomes = Object.values(sampleEndings).flatMap(({ outcome }) => outcome ?? [])
  for (const outcome of outcomes) assertContract('outcome', outcome)
})

test('a deployment counts as successful only if its outcome says so', () => {
  const kinds = Object.entries(sampleEndings).map(([name, ending]) => [
    name,
    classifyDeploymentResult(ending).kind,
    isDeploymentSuccessful(classifyDeploymentResult(ending)),
  ])
  assert.equal(kinds, [
    ['applied', 'deployed', true],
    ['nothing', 'nothing', true],
    ['reverted', 'reverted', false],
    ['person', 'needs-attention', false],
    ['held', 'held', false],
    ['broke-off', 'unknown', false],
    ['untouched', 'untouched', false],
    ['hostile', 'held', false],
  ])
  for (const exit of ['0', '3', '4', '5', '130', '', null]) {
    assert.is(
      classifyDeploymentResult({ outcome: null, commit, exit }).kind,
      'unknown',
      'an exit code alone says nothing of hosts',
    )
  }
})

test("each host's outcome gets the right label, including partly updated and not updated", () => {
  const begun = [{ id: 1, outcome: 'unknown', detail: '' }] as const
  const says = (host: Parameters<typeof hostDeployOutcomeLabel>[0]) => hostDeployOutcomeLabel(host, begun)
  assert.match(says({ outcome: 'applied', detail: '' }), /✅ updated/)
  assert.match(says({ outcome: 'applied', detail: '', notBegun: [2] }), 'partly updated')
  assert.match(says({ outcome: 'reverted', detail: '', notBegun: [2] }), 'rolled back')
  assert.match(says({ outcome: 'unchanged', detail: '', notBegun: [2] }), 'not updated')
  assert.match(says({ outcome: 'unchanged', detail: '' }), /✅ up to date/)
  assert.match(says({ outcome: 'unchanged', detail: '', behind: true }), 'not updated')
  assert.match(says({ outcome: 'applied', detail: '', behind: true }), 'partly updated')
  assert.match(says({ outcome: 'unknown', detail: '' }), 'check manually')
  assert.match(hostDeployOutcomeLabel({ outcome: 'unknown', detail: '' }, []), 'nothing was written')
})

test("with 2,000 hosts the report fits GitHub's limit, and lists hosts that need manual action first", () => {
  const { outcome } = sampleEndings['person']!
  const names = Array.from({ length: 2000 }, (_, index) => `host${index}`)
  const hosts: DeployOutcome['hosts'] = Object.fromEntries(
    names.map((name) => [name, { outcome: name === 'host1999' ? 'unknown' : 'applied', detail: 'step 1 confirmed' }]),
  )
  const steps = names.map((_, index) => ({ id: index + 1, outcome: 'confirmed' as const, detail: 'confirmed' }))
  const many = deploymentReportBody(
    { ...sampleEndings['person']!, outcome: { ...outcome!, hosts, steps } },
    sampleSurroundings,
    null,
  )
  assert.ok(many.length < maxGitHubCommentChars)
  assert.match(many, /\| --- \| --- \| --- \|\n\| `host1999` \| ❌/)
  assert.match(many, /… and 1,\d{3} more hosts: in the artifact/)
  assert.match(many, /… and 1,\d{3} more steps: in the artifact/)
})

test('the revert branch is named only if it exists', () => {
  const words = revertBranchStates.map((revert) =>
    deploymentSummaryMarkdown(sampleEndings['reverted']!, { ...sampleSurroundings, revert }),
  )
  assert.equal(
    words.map((text) => /quorate\/revert-9e8d7c600000/.test(text)),
    [true, true, false, false],
  )
  assert.match(words[1] ?? '', 'conflicts with later merges')
  assert.match(words[2] ?? '', 'git switch -c revert-9e8d7c600000 9e8d7c600000')
})

test.run()
