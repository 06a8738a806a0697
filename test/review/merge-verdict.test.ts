/** The headline and the output "verdict" describe what a merge will do, and not only how a branch differs from its base. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { buildWorkingTreeReview } from '../../scripts/cli/working-tree-review.ts'
import { runCommentCommand } from '../../scripts/commands/comment.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import type { ReviewData, RehearsalJob } from '../../scripts/lib/review/review-data.ts'
import { formatReviewVerdict } from '../../scripts/lib/review/verdict.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { failedRehearsal, passedRehearsal } from './rehearsal-reports.ts'

const item = (name: string, file = `/etc/${name}`) =>
  `${name}: { title: A file, hosts: [nodes], layer: monitoring, files: [${file}] }\n`
const [motd, issue] = ['lab/files/nodes/etc/motd', 'lab/files/nodes/etc/issue']
const lab = {
  'lab/lab.yaml': 'name: home\nplatform: debian\ndebian: 13\nmanagement: { network: lan }\n',
  'lab/networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24] }\n',
  'lab/nodes/a.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.7/24, gateway: 192.0.2.1 } }\n',
  'lab/services/custom.yaml': item('motd') + item('issue'),
  [motd]: 'one\n',
  [issue]: 'one\n',
}

interface Context {
  repository: TemporaryRepository
}

const test = suite<Context>('the verdict on a merge')
test.before.each(async (context) => {
  context.repository = await createTemporaryRepository()
  context.repository.git('update-ref', 'refs/quorate/deployed', await context.repository.commit(lab))
})
test.after.each(async ({ repository }) => await repository.remove())

/** Reviews these files as a pull request against HEAD, and returns the output "verdict", which the comment starts with. */
async function review({ repository }: Context, files: Readonly<Record<string, string>>, variables = {}) {
  await repository.write(files)
  const outputs = join(repository.folder, '.git/outputs')
  await writeFile(outputs, '')
  const { printed, terminal } = recordingTerminal()
  const options = { lab: join(repository.folder, 'lab'), base: 'HEAD', dryRun: true, json: false }
  // @actions/core reads the variable itself.
  const previous = process.env['GITHUB_OUTPUT']
  process.env['GITHUB_OUTPUT'] = outputs
  try {
    await runCommentCommand(options, terminal, { GITHUB_OUTPUT: outputs, ...variables })
  } finally {
    if (previous === undefined) delete process.env['GITHUB_OUTPUT']
    else process.env['GITHUB_OUTPUT'] = previous
  }
  const headline = /^verdict<<.*\n(.*)/m.exec(await readFile(outputs, 'utf8'))?.[1] ?? ''
  const [, heading = '', remarks = ''] = /^### (.*) &nbsp;.*\n(.*)/m.exec(printed.out) ?? []
  // Missing secrets have a line of their own, so the heading only counts them.
  const sentences = headline.split(/(?<=\.) /).filter((sentence) => !sentence.includes('the secret'))
  for (const sentence of sentences) assert.match(`${heading} ${remarks}`, sentence)
  return { headline, body: printed.out }
}

const readme = { 'README.md': 'Our lab\n' }
const unchanged = '✅ Nothing changes on the hosts.'

test('a pull request that changes no host still deploys the undeployed commits of its base', async (context) => {
  const commit = await context.repository.commit({ [motd]: 'two\n' })
  const { headline, body } = await review(context, readme)
  assert.is(headline, '⚠️ Changes no host by itself. Also deploys 1 earlier commit.')
  assert.match(body, `will also get:\n  ${commit.slice(0, 7)} `)
})

test('an unfinished deployment may hold the merge, unless the pull request reverts it', async (context) => {
  const failed = await context.repository.commit({ [motd]: 'two\n' })
  context.repository.git('update-ref', 'refs/quorate/unfinished', failed)
  assert.is(
    (await review(context, { [issue]: 'two\n' })).headline,
    '⚠️ Configures issue on 1 host. Also deploys 1 earlier commit. May be held, because an earlier deployment has not finished.',
  )
  const { headline, body } = await review(context, lab)
  assert.is(headline, '⚠️ Restores the deployed configuration. Reverts 1 undeployed commit.')
  assert.not.match(body, /also get|held/)
})

test('the comment lists reverted commits separately from those that the merge deploys', async (context) => {
  const kept = await context.repository.commit({ [issue]: 'two\n' })
  const reverted = await context.repository.commit({ [motd]: 'two\n' })
  const { body } = await review(context, { [motd]: 'one\n' })
  assert.match(
    body,
    new RegExp(`also get:\n  ${kept.slice(0, 7)} .*\nthis change reverts .*\n  ${reverted.slice(0, 7)} .*\n\`\`\``),
  )
})

test('a base that has the deployed files counts as deployed, whatever its commits', async (context) => {
  await context.repository.commit({ [motd]: 'two\n' })
  await context.repository.commit({ [motd]: 'one\n', 'notes.md': 'Reverted\n' })
  const { headline, body } = await review(context, readme)
  assert.is(headline, unchanged)
  assert.not.match(body, 'not deployed')
})

test('an undeployed upgrade of quorate counts, although the lab is unchanged', async (context) => {
  await context.repository.commit({ 'package-lock.json': '{}\n' })
  assert.match((await review(context, readme)).headline, /^⚠️ .* Also deploys 1 earlier commit\.$/)
})

test('a deployed branch that was never merged is reported', async (context) => {
  const { repository } = context
  repository.git('checkout', '-q', '-b', 'other')
  repository.git('update-ref', 'refs/quorate/deployed', await repository.commit({ [motd]: 'two\n' }))
  repository.git('checkout', '-q', 'main')
  assert.is(
    (await review(context, readme)).headline,
    '⚠️ Changes no host by itself. Lacks 1 commit that the hosts have.',
  )
})

test('without a recorded deployment, there is a warning only if the repository deploys', async (context) => {
  context.repository.git('update-ref', '-d', 'refs/quorate/deployed')
  assert.is((await review(context, readme)).headline, unchanged)
  assert.match((await review(context, readme, { QUORATE_DEPLOY: 'true' })).headline, /^⚠️ .* May deploy the whole lab/)
})

test('a secret without a value is named, also if an earlier commit needs it', async (context) => {
  const files = {
    'lab/services/custom.yaml': item('motd') + item('issue') + item('key', '{ path: /etc/key, secrets: [token] }'),
    'lab/files/nodes/etc/key.njk': '{{ secrets.token }}\n',
  }
  context.repository.git('update-ref', 'refs/quorate/deployed', await context.repository.commit(files))
  const { headline, body } = await review(context, { [motd]: 'two\n' })
  assert.is(
    headline,
    '⚠️ Configures motd on 1 host. Cannot be deployed, because the secret custom.key.token is not set.',
  )
  assert.match(body, /1 secret is not set[^]*Missing secrets:\*\* `custom\.key\.token`.*secrets set NAME/)
})

test('a rehearsal that is pending or turned off is only mentioned, and a failed job is a warning', async ({
  repository,
}) => {
  await repository.write({ [motd]: 'two\n' })
  const built = await buildWorkingTreeReview(join(repository.folder, 'lab'), 'HEAD', recordingTerminal().terminal)
  const url = 'https://github.example/o/r/actions/runs/8'
  const after = (state: RehearsalJob['state'], rehearsal: ReviewData['rehearsal'] = null) => {
    return { ...built, rehearsal, rehearsalJob: { state, url }, head: null, artifact: null }
  }
  const change = 'Configures motd on 1 host.'
  const reviews = [
    after('pending'),
    after('off'),
    after('passed', passedRehearsal),
    after('failed'),
    after('failed', passedRehearsal),
    after('failed', failedRehearsal),
  ]
  assert.equal(reviews.map(formatReviewVerdict), [
    `✅ ${change} Rehearsal pending.`,
    `✅ ${change} Rehearsal turned off.`,
    `✅ ${change} Rehearsed.`,
    `⚠️ ${change} The rehearsal did not finish.`,
    `⚠️ ${change} The rehearsal did not finish.`,
    `❌ The rehearsal found a problem. ${change}`,
  ])
  assert.match(reviewCommentBody(after('failed'), null), `[its log](${url})`)
})

test.run()
