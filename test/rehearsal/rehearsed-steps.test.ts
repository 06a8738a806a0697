/** Which changes get machines, decided from the plans of real labs. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { buildWorkingTreeReview } from '../../scripts/cli/working-tree-review.ts'
import { hasStepsToRehearse } from '../../scripts/lib/rehearsal/rehearsed-steps.ts'
import { isIgnoredByRehearsal } from '../../scripts/lib/review/github/rehearsal-check.ts'
import { formatReviewVerdict } from '../../scripts/lib/review/verdict.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const compose = (tag: string, port = 8080) =>
  `services:\n  web: { image: 'example.org/wiki:${tag}', restart: always, ports: ['${port}:80'], volumes: ['./site:/site:ro'] }\n`
const node = (id: number) =>
  `id: ${id}\naddresses: { lan: { port: eno1, address: 192.0.2.1${id}/24, gateway: 192.0.2.1 } }\n`
const lab = {
  'lab/lab.yaml': 'name: home\nplatform: debian\ndebian: 13\nmanagement: { network: lan }\n',
  'lab/networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24] }\n',
  'lab/nodes/a.yaml': node(1),
  'lab/nodes/b.yaml': node(2),
  'lab/services/apps.yaml': 'wiki: { hosts: [a] }\n',
  'lab/services/custom.yaml': 'motd: { hosts: [a], layer: monitoring, files: [/etc/motd] }\n',
  'lab/files/a/etc/motd': 'one\n',
  'lab/apps/wiki/compose.yaml': compose('1.4'),
  'lab/apps/wiki/site/index.html': 'one\n',
}
const update = { 'lab/apps/wiki/compose.yaml': compose('1.5') }

const test = suite<{ repository: TemporaryRepository }>('the steps to rehearse')
test.before(async (context) => {
  context.repository = await createTemporaryRepository()
  await context.repository.commit(lab)
})
test.after.each(({ repository }) => void repository.git('stash', '--include-untracked'))
test.after(({ repository }) => repository.remove())

async function review(repository: TemporaryRepository, files: Readonly<Record<string, string>>) {
  await repository.write(files)
  const built = await buildWorkingTreeReview(join(repository.folder, 'lab'), 'HEAD', recordingTerminal().terminal)
  const verdict = formatReviewVerdict({ ...built, rehearsalJob: { state: 'absent', url: null } })
  assert.ok(built.plan?.kind === 'rollout' && built.plan.rollout.waves.length > 0, verdict)
  return { isRehearsed: hasStepsToRehearse(built.plan.rollout), mentionsRehearsal: /rehears/i.test(verdict) }
}

const inApplicationFolder = {
  'an image update': update,
  'another port': { 'lab/apps/wiki/compose.yaml': compose('1.4', 8081) },
  'a mounted file': { 'lab/apps/wiki/site/index.html': 'two\n' },
}
for (const [what, files] of Object.entries(inApplicationFolder))
  test(`${what} starts no job, and has nothing to rehearse`, async ({ repository }) => {
    assert.ok(isIgnoredByRehearsal({ paths: Object.keys(files), isComplete: true }))
    assert.equal(await review(repository, files), { isRehearsed: false, mentionsRehearsal: false })
  })

test("a host's first application has nothing to rehearse", async ({ repository }) => {
  const files = { 'lab/services/apps.yaml': 'wiki: { hosts: [a, b] }\n' }
  assert.equal(await review(repository, files), { isRehearsed: false, mentionsRehearsal: false })
})

test('any other step beside an update is rehearsed', async ({ repository }) => {
  const files = { ...update, 'lab/files/a/etc/motd': 'two\n' }
  assert.equal(await review(repository, files), { isRehearsed: true, mentionsRehearsal: true })
})

test('a new guest is rehearsed, even without a step', () => {
  assert.ok(hasStepsToRehearse({ waves: [], makes: [{ host: 'mail', what: 'container 110 on pve1' }] }))
})

test('the workflow ignores the paths for which the comment passes its check', async () => {
  const text = await readFile(join(repositoryRoot, '.github/workflows/rehearsal.yml'), 'utf8')
  const { on, jobs } = parse(text) as { on: { pull_request: object }; jobs: object }
  assert.equal([on.pull_request, Object.keys(jobs)], [{ 'paths-ignore': ['lab/apps/**'] }, ['rehearse']])
})

test.run()
