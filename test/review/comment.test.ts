import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { defineEffect } from '../../renderers/renderer.ts'
import type { FileDiff } from '../../scripts/lib/bundle/diff.ts'
import { reviewCommentBody, maxGitHubCommentChars } from '../../scripts/lib/review/markdown/review-comment.ts'
import { sketchRendering } from '../rollout/sketch.ts'
import { assertSafeMarkdown as assertMarkdown } from './markdown-rules.ts'
import { failedRehearsal } from './rehearsal-reports.ts'
import {
  sampleHeadCommit,
  hostileTexts,
  blankReview,
  sampleProblem,
  sampleRequirement,
  reviewRenderings,
  sampleReviews,
} from './reviews.ts'
import { assertGolden } from '../tools/golden.ts'
import { propertyRuns } from '../tools/cases.ts'
import type { ReviewData } from '../../scripts/lib/review/review-data.ts'

/** Masks the digests, which change with every edit of the configuration. */
function maskDigests(text: string): string {
  return text
    .replace(/(<summary>Rollout) [0-9a-f]{8}/, '$1 DIGEST')
    .replace(/^<!-- [0-9a-f]{64} since/m, '<!-- STATE since')
}

/** Asserts the properties that every comment body must have. */
function assertWhole(body: string): void {
  assertMarkdown(body, maxGitHubCommentChars)
}

for (const [name, make] of Object.entries(sampleReviews)) {
  test(`the pull request comment matches its golden file: ${name}`, async () => {
    const body = reviewCommentBody(await make(), null)
    assertWhole(body)
    assertComment(name, body)
  })
}

function assertComment(name: string, body: string): void {
  assertGolden(`review/golden/comment-${name}.md.txt`, maskDigests(body))
}

const anyText = fc.oneof(
  fc.constantFrom(...hostileTexts, '', ' '),
  fc.string({ unit: 'binary', maxLength: 40 }),
  fc.nat({ max: 5 }).map((size) => hostileTexts.join(' ').repeat(size * 4)),
)

const anyDiff: fc.Arbitrary<FileDiff> = fc.record({
  hosts: fc.array(anyText, { minLength: 1, maxLength: 40 }),
  path: anyText,
  service: anyText,
  part: anyText,
  kind: fc.constantFrom('new', 'changed', 'removed'),
  added: fc.nat(),
  removed: fc.nat(),
  hunks: fc.option(
    fc.array(anyText, { maxLength: 60 }).map((lines) => `${lines.map((line) => `+${line}`).join('\n')}\n`),
  ),
  notes: fc.array(
    anyText.map((text) => `secret ${text}`),
    { maxLength: 12 },
  ),
})

const anyReview: fc.Arbitrary<ReviewData> = fc
  .record({
    lab: fc.option(anyText),
    code: fc.array(anyText, { maxLength: 60 }),
    problems: fc.array(fc.record({ message: anyText, file: anyText, help: anyText, rule: anyText }), { maxLength: 60 }),
    diffs: fc.array(anyDiff, { maxLength: 30 }),
    subjects: fc.array(anyText, { maxLength: 20 }),
    sentences: fc.array(anyText, { maxLength: 60 }),
    severity: fc.constantFrom<('error' | 'warning')[]>('error', 'warning'),
    isRefused: fc.boolean(),
    interrupts: fc.array(anyText, { maxLength: 30 }),
  })
  .map(({ lab, code, problems, diffs, subjects, sentences, severity, isRefused, interrupts }): ReviewData => {
    const ahead = subjects.map((subject) => ({ commit: subject, subject }))
    const step = {
      part: subjects[0] ?? 'p',
      affects: [],
      gate: [],
      missing: [],
      whole: [],
      completes: [],
      maxSeconds: 1,
    }
    const waves = diffs.map(({ hosts, path, kind }, index) => [
      {
        ...step,
        id: index + 1,
        service: 's',
        layer: 3 as const,
        // What follows the last "@" is a host, whose name is shown as an ordinary word.
        interrupts: interrupts.map((text) => (text.startsWith('@') ? `${text}@pve1` : text)),
        ways: [],
        because: sentences,
        groups: interrupts.map((group) => ({
          group,
          kind: 'quorum' as const,
          before: 3,
          during: 2,
          needs: 2,
          margin: 0,
        })),
        writes: hosts.map((host) => ({
          host,
          changes: [
            {
              host,
              path,
              kind,
              service: 's',
              part: 'p',
              before: null,
              after: null,
              contentBefore: null,
              contentAfter: null,
            },
          ],
          acts: [{ run: sentences }],
        })),
      },
    ])
    const effects = sentences.map((text, index) => {
      return defineEffect(text, 'loss', subjects[index] ?? 'Stops', interrupts[index] ?? 'guest')(text, `Run: ${text}`)
    })
    const refusals = diffs.map(({ hosts, part }) => ({
      group: null,
      service: part,
      part,
      host: hosts[0] ?? '',
      why: sentences.join(' '),
      waysOut: sentences,
    }))
    return {
      ...blankReview,
      lab,
      code,
      problems: problems.map((over) => sampleProblem({ severity, ...over })),
      requirements: sentences.map((text) => sampleRequirement({ text, kept: isRefused })),
      changes: {
        base: subjects[0] ?? null,
        changes: [],
        diffs,
        sinceDeployed: { deployed: 'd'.repeat(40), ahead, behind: [] },
      },
      plan: isRefused
        ? { kind: 'refused', refusals }
        : { kind: 'rollout', rollout: { format: 1, digest: 'f'.repeat(64), lab: 'x', waves }, effects },
      rehearsal: { ...failedRehearsal, violations: sentences, notRehearsed: sentences },
    }
  })

test("for any review, the comment fits GitHub's limit, is well-formed Markdown and mentions no user", async () => {
  const plans = new Set<string | undefined>()
  await fc.assert(
    fc.property(anyReview, (review) => {
      assertWhole(reviewCommentBody(review, null))
      plans.add(review.plan?.kind)
    }),
    propertyRuns(40),
  )
  assert.ok(plans.has('rollout') && plans.has('refused'), 'the few reviews have both kinds of plan')
})

test('a change to 2,000 hosts fits in the comment, which counts the omitted items and links to the artifact', () => {
  const names = Array.from({ length: 2000 }, (_, index) => `host${String(index).padStart(4, '0')}`)
  const side = (version: string) => ({
    ...sketchRendering(
      names.flatMap((host, index) => [
        { host, part: 'motd', files: { '/etc/motd': version } },
        { host, part: 'own', files: { [`/etc/own-${index}`]: `${version} ${index}` } },
      ]),
    ),
    contents: Object.fromEntries([
      [version, [`${version}\n`]],
      ...names.map((_, index) => [`${version} ${index}`, [`${version} ${'x'.repeat(200)} ${index}\n`]]),
    ]) as Record<string, readonly string[]>,
  })
  const body = reviewCommentBody(reviewRenderings(side('old'), side('new')), null)
  assertWhole(body)
  assert.match(body, /^### ✅ Configures .* on 2000 hosts\./m)
  assert.match(body, /`host0023`\*\* and 1,976 more hosts &nbsp; `\/etc\/motd` \+1 −1/)
  assert.match(
    body,
    /… and 1,\d{3} more files on 1,\d{3} hosts: in the \[artifact\]\(https:\/\/github\.example\/o\/r\/actions\/runs\/7\)/,
  )
  assert.match(body, /^\| 1–4000 \| 2000 hosts \| `motd, own: 4000 files` \|/m)
})

test('a very long line and a very long diff are truncated, with a note', () => {
  const diff: FileDiff = {
    hosts: ['a'],
    path: '/etc/long',
    service: 's',
    part: 'p',
    kind: 'new',
    added: 900,
    removed: 0,
    hunks: `@@ -0,0 +1,900 @@\n+${'𝒳'.repeat(50_000)}\n${'+short\n'.repeat(899)}`,
    notes: [],
  }
  const changes = { base: null, changes: [], diffs: [diff], sinceDeployed: null }
  const body = reviewCommentBody({ ...blankReview, lab: 'a', problems: [], changes }, null)
  assertWhole(body)
  assert.match(body, '… and 99,702 more characters')
  assert.match(body, /<details><summary>\d+ lines<\/summary>\n\n```diff\n@@ -0,0/)
  assert.match(body, /… and \d+ more lines: in the \[artifact\]/)
})

test('risky changes are listed before harmless ones', async () => {
  const body = reviewCommentBody(await sampleReviews['smaller-packets']!(), null)
  const changes = body.slice(body.indexOf('<summary>3 files'))
  const warned = changes.split('\n').filter((line) => line.startsWith('**`'))
  const order = warned.map((line) => (line.includes('drops from') ? 'risky' : 'quiet'))
  assert.ok(order.includes('risky'))
  assert.equal(order, order.toSorted().toReversed())
})

test("a change that differs between hosts only in a hash is shown once, and quorate's scripts only by name", () => {
  const diff = (host: string, path: string, kind: FileDiff['kind'], line: string): FileDiff => {
    return { hosts: [host], path, service: 's', part: 'p', kind, added: 1, removed: 0, hunks: `+${line}\n`, notes: [] }
  }
  const diffs = [
    ...['a', 'b'].map((host) => diff(host, '/etc/rules', 'changed', `comment "${host.repeat(16)}"`)),
    diff('a', '/etc/quorate/health.py', 'changed', 'import json'),
  ]
  const body = reviewCommentBody(
    { ...blankReview, changes: { base: null, changes: [], diffs, sinceDeployed: null } },
    null,
  )
  assert.equal(body.slice(body.indexOf('<details>')).match(/.*\/etc\/rules`/g), [
    '**`a`** · **`b`** &nbsp; `/etc/rules`',
  ])
  assert.match(body, /^(?![^]*import json)[^]*health\.py/)
})

test("a rehearsal's violations are shown outside the collapsed section", async () => {
  const body = reviewCommentBody(await sampleReviews['password']!(), null)
  const [above = '', inside] = body.slice(body.indexOf('#### Rehearsal')).split('<details>')
  assert.match(above, 'did not fully recover after pve1 was killed')
  assert.not.match(inside ?? '', 'did not fully recover after')
})

test('if a later push changes nothing on the hosts, the verdict says since which commit', async () => {
  const first = await sampleReviews['smaller-packets']!()
  const body = reviewCommentBody(first, null)
  const second = '7'.repeat(40)
  const third = '8'.repeat(40)
  const again = reviewCommentBody({ ...first, head: second }, body)
  const same = /^### .*\n.*unchanged since `9e8d7c6`/m
  assert.not.match(body, same)
  assert.match(again, same)
  assertComment('pushed-again', again)
  assert.match(reviewCommentBody({ ...first, head: third }, again), same, 'and so on')
  assert.is(reviewCommentBody({ ...first, head: second }, again), again, 'a repeated run gives the same comment')
  assert.is(reviewCommentBody({ ...first, head: sampleHeadCommit }, body), body)
  const code = ['scripts/deploy.ts']
  assert.not.match(
    reviewCommentBody({ ...first, code, head: second }, body),
    same,
    'changed code never counts as unchanged',
  )
  const other = await sampleReviews['password']!()
  assert.not.match(reviewCommentBody({ ...other, head: second }, body), same)
})

test.run()
