/** The review and its comment with late runs, missing artifacts, hostile text and a merge queue. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { passedRehearsal } from '../../review/rehearsal-reports.ts'
import type { PullRequest } from './harness/github-lab.ts'
import {
  appPath,
  appSays,
  assertFailed,
  assertSucceeded,
  customItems,
  readReview,
  suiteWithLab,
} from './harness/lab-suite.ts'

const test = suiteWithLab('the comment')
/** The pull request that the next test continues with. */
let pull: PullRequest

test('a rehearsal that passes is added to the review', async ({ lab }) => {
  const base = await lab.commitToMain({ ...customItems(), ...appSays('first') })
  lab.clone.git('push', '-q', 'origin', 'main:refs/quorate/deployed')
  pull = await lab.open(appSays('second'))
  const review = await lab.check(pull)
  assert.match(review.summary, '<summary>2 files on 2 hosts')
  assert.match(readReview(lab, pull).headline, 'Rehearsal not started.')
  const report = { 'rehearsal/rehearsal.json': JSON.stringify(passedRehearsal) }
  await lab.complete(pull, lab.queue(pull, 'rehearsal'), 'success', report)
  const { headline, body } = readReview(lab, pull)
  const head = lab.clone.git('rev-parse', pull.branch)
  assert.match(headline, /^✅ .* Rehearsed\./)
  assert.match(headline, `\`${base.slice(0, 7)} → ${head.slice(0, 7)}\``)
  assert.match(body, '#### Rehearsal')
  assert.match(body, `in the [artifact](https://github.example/o/r/actions/runs/${review.id})`)
})

test('after another push, the earlier rehearsal no longer counts, and a late run posts nothing', async ({ lab }) => {
  const before = readReview(lab, pull)
  const late = lab.queue(pull, 'pull-request')
  await lab.amend(pull, { 'README.md': 'Another text.\n' })
  await lab.complete(pull, late, 'success')
  assert.equal(readReview(lab, pull), before)
  await lab.check(pull)
  assert.not.match(readReview(lab, pull).body, /Rehearsed|#### Rehearsal/)
  assert.match(readReview(lab, pull).headline, `unchanged since \`${late.head_sha.slice(0, 7)}\``)
})

test('in a merge queue, the review covers every queued commit and posts nothing', async ({ lab }) => {
  const requests = lab.github.asked.length
  const run = await lab.checkInMergeQueue(pull)
  assertSucceeded(run)
  assert.match(run.summary, /^-first\n\+second$/m)
  assert.is(lab.github.asked.length, requests)
})

test('a review that left no files is reported as unknown', async ({ lab }) => {
  await lab.complete(pull, lab.queue(pull, 'pull-request'), 'failure')
  assert.match(readReview(lab, pull).headline, '❌ result unknown: the review did not finish')
})

test('the rehearsal installs nothing if no host changes', async ({ lab }) => {
  assertSucceeded(await lab.check(await lab.open({ 'review/notes.md': 'No host changes.\n' }), 'rehearsal'))
})

const wiki = (tag: string) => ({
  'lab/apps/wiki/compose.yaml': `services:\n  web: { image: 'registry.example.org/wiki:${tag}', restart: always }\n`,
})

test('the rehearsal installs nothing for a new application', async ({ lab }) => {
  const added = await lab.open({ ...wiki('1.4'), 'lab/services/apps.yaml': 'wiki: { hosts: [n2] }\n' })
  assertSucceeded(await lab.check(added, 'rehearsal'))
})

test('an image update starts only the review and one comment, and passes the check "rehearse"', async ({ lab }) => {
  const base = await lab.commitToMain({ ...wiki('1.4'), 'lab/services/apps.yaml': 'wiki: { hosts: [n2] }\n' })
  lab.clone.git('push', '-q', 'origin', `${base}:refs/quorate/deployed`)
  const update = await lab.open(wiki('1.5'))
  lab.startedJobs.length = 0
  await lab.checkAll(update)
  assert.equal(lab.startedJobs, ['review', 'comment'])
  assert.match(readReview(lab, update).headline, /^(?!❌).*wiki/)
  assert.not.match(readReview(lab, update).headline, /rehears/i)
  assert.equal(
    lab.github.afterMerge.statuses.map(({ sha, context, state }) => [sha, context, state]),
    [[lab.clone.git('rev-parse', update.branch).trim(), 'rehearse', 'success']],
  )
})

test('an error that only the merge with main has fails the review, and is not rehearsed', async ({ lab }) => {
  const [n1, n2] = ['lab/nodes/n1.yaml', 'lab/nodes/n2.yaml']
  const moveTo60 = async (path: string) => ({ [path]: (await lab.clone.read(path)).replace(/\.1[12]\/24/, '.60/24') })
  pull = await lab.open(await moveTo60(n1))
  await lab.commitToMain(await moveTo60(n2))
  assertSucceeded(await lab.check(pull, 'rehearsal'))
  const run = await lab.check(pull)
  assertFailed(run)
  assert.match(run.log, /^review: ::error title=address-taken,file=lab\/nodes\/n[12]\.yaml,line=\d+/m)
  assert.match(readReview(lab, pull).headline, '❌ 1 error in the lab')
  lab.clone.git('revert', '--no-edit', 'HEAD')
  await lab.commitToMain()
})

test('a hostile title, branch, commit, value or file name injects no shell command, workflow command or Markdown', async ({
  lab,
}) => {
  const command = 'cd;touch${IFS}pwned'
  const hostile = `$(${command}) \`${command}\`; ${command} #`
  const details = {
    branch: `x$(${command});\`${command}\``,
    title: `"${hostile}\n::error::x @everyone`,
    fork: 'fork/r',
  }
  const app = { files: [appPath], title: `${hostile} ::error::x` }
  pull = await lab.open({ ...customItems({ app }), ...appSays(`${hostile}\n::error::x`) }, details)
  const valid = await lab.check(pull)
  assertSucceeded(valid)
  const bodies = [readReview(lab, pull).body]
  const node = await lab.clone.read('lab/nodes/n2.yaml')
  await lab.amend(pull, {
    'lab/nodes/n2.yaml': node.replace('192.0.2.12/24', () => JSON.stringify(`${hostile}\n::error::x`)),
    [`lab/guests/$(${command}).yaml`]: 'title: |\n  ::error::x\n',
  })
  const invalid = await lab.check(pull)
  assertFailed(invalid)
  assert.match(readReview(lab, pull).headline, /^❌ \d errors in the lab/)
  for (const body of [...bodies, readReview(lab, pull).body]) {
    assert.match(body, 'pwned', 'it is shown')
    const prose = body.replaceAll(/(?<!`)(`+)(?!`)[^]*?(?<!`)\1(?!`)/g, '')
    assert.not.match(prose, /pwned|@everyone/, 'in code spans and fences only')
    assert.not.match(body + valid.summary + invalid.summary, 'ghs_')
  }
  assert.not.match(valid.log + invalid.log, /^review: \s*::error::x/m)
  assert.not.ok(existsSync(join(lab.home, 'pwned')))
})

test.run()
