/** What a deployment says and decides about the data of updates, with the test double of Docker. Each test continues the last. */
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import { deployOutcomeMarkdownBlocks } from '../../scripts/lib/review/markdown/outcome-markdown.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../contracts/contract.ts'
import { onBench, wrapProgram } from '../deploy/operation-reports/check-reports.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { startTestBench, type TestBench } from './bench.ts'
import { renderAppLab } from './labs/app-lab.ts'
import { addLargeFile, setFreeSpace } from './simulated-disks.ts'
import {
  listDockerEvents,
  migratesData,
  runOnSimulatedHost,
  runProjectByHand,
  setImageTraits,
} from './simulated-docker.ts'

const gib = 2 ** 20

function render(shop: number, { save = '', blog = 1, chat = '' } = {}) {
  const volumes = "['./films:/films', './db:/db', './films/index:/index', '/srv/inbox:/inbox']"
  return renderAppLab({
    'services/apps.yaml': `blog: { hosts: [docker] }\nshop:\n  hosts: [docker]\n${save}\n${chat && 'chat: { hosts: [docker] }\n'}`,
    'apps/chat/compose.yaml': chat || null,
    'apps/blog/compose.yaml': `services:\n  web: { image: 'blog:${blog}', volumes: ['./posts:/posts'] }\n`,
    'apps/shop/compose.yaml': `services:\n  web: { image: 'shop:${shop}', volumes: ${volumes} }\n`,
    'apps/shop/web.conf': null,
  })
}

function print(outcome: DeployOutcome, apply = true): string {
  assertContract('outcome', outcome)
  return formatDeploymentOutcome(outcome, apply)
}

const test = suite<{ bench: TestBench; folder: string; save: string }>('the data of updates')
test.before(async (context) => {
  context.bench = await startTestBench(render(1), 20, renderers, { proxmox: 'clustered' })
  context.folder = context.bench.lab.folder('docker')
  for (const format of [1, 2]) setImageTraits(context.folder, `shop:${format}`, migratesData('/db/format', format))
  setImageTraits(context.folder, 'shop:3', migratesData('/db/format', 3), 'unhealthy')
  await expectSuccess(context.bench.deployOnce(render(1), {}))
  addLargeFile(context.folder, 'opt/blog/posts/archive', 5 * gib)
  addLargeFile(context.folder, 'opt/shop/films/one', 4 * gib)
})
test.after(({ bench }) => bench.close())

test('a dry run shows what would be saved, and holds the update that no longer fits after another', async ({
  bench,
}) => {
  const outcome = await bench.deployOnce(render(2, { blog: 2 }), { apply: false })
  const text = print(outcome, false)
  assert.match(text, 'data of blog on docker:\n  would save 5.0 GiB (./posts 5.0 GiB) before the update\n')
  assert.equal([outcome.exit, outcome.failure?.code], [4, 'no-space-for-copy'])
  assert.match(outcome.failure!.what, /data of shop .* 10.0 GiB free, .* first saves 5.0 GiB of blog there/)
})

test('space that is used up after the plan holds the update before anything stops', async ({ bench, folder }) => {
  const before = listDockerEvents(folder).length
  const report = ({ kind }: DeployEvent) => {
    if (kind === 'planned') setFreeSpace(folder, 3 * gib)
  }
  const { failure } = await bench.deployOnce(render(2), { report })
  assert.is(failure?.code, 'no-space-for-copy')
  assert.equal(listDockerEvents(folder).slice(before), ['pull shop:2'])
  setFreeSpace(folder, 15 * gib)
})

test('large data is held, and the update deploys with the printed list and a longer timer', async (context) => {
  const { bench, folder } = context
  addLargeFile(folder, 'opt/shop/films/two', 8 * gib)
  addLargeFile(folder, 'opt/shop/db/rows', gib)
  const before = listDockerEvents(folder).length
  const held = await bench.deployOnce(render(2), {})
  assert.equal([held.exit, held.failure?.code, listDockerEvents(folder).length], [4, 'data-too-large', before])
  assert.is((await bench.deployOnce(render(2), { apply: false })).failure?.what, held.failure?.what)

  context.save = /^ {2}save: .*/m.exec(print(held))![0]
  assert.is(context.save, '  save: [./db, ./films/index]')
  const first = bench.events.length
  const outcome = await bench.deployOnce(render(2, context), {})
  assert.is(outcome.exit, 0, print(outcome))
  assert.match(print(outcome), /saved 1.0 GiB \(\.\/db 1.0 GiB.*\n {2}not saved: .*\.\/films \(not listed under save\)/)

  const events = bench.events.slice(first)
  assert.ok(events.some((event) => event.kind === 'progress' && event.detail === 'saving 1.0 GiB of shop'))
  const readTimers = (all: readonly DeployEvent[]) =>
    all.flatMap((event) => (event.kind === 'phase' && event.phase === 'armed' ? Number.parseInt(event.detail) : []))
  const [usual, longer] = [bench.events.slice(0, first), events].map((all) => readTimers(all).at(-1)!)
  assert.ok(longer! >= usual! + 54, `${longer} s after ${usual} s`)
  rmSync(join(folder, 'opt/shop/db/rows'))
})

test('a rollback is reported with the place of the failed attempt, also by later runs', async (context) => {
  const { bench, folder } = context
  const outcome = await bench.deployOnce(render(3, context), {})
  const [entry] = outcome.applicationData ?? []
  assert.equal([outcome.exit, entry?.state], [3, 'restored'], print(outcome))
  const [attempt = ''] = entry!.failedAttempt!
  const formats = ['opt/shop/db', `${attempt}/1-db`].map((path) => readFileSync(join(folder, path, 'format'), 'utf8'))
  assert.equal(formats, ['2\n', '3\n'])

  const later = await bench.deployOnce(render(3, context), {})
  for (const text of [print(outcome), print(later), deployOutcomeMarkdownBlocks(outcome, '').join('\n')]) {
    assert.match(text, `is in ${attempt}\n`)
    assert.match(text, /not restored: .*\/srv\/inbox \(outside the project's folder\)/)
  }
})

test('a failed revert whose run has crashed is reported by the next one, with a way back that works', async (context) => {
  const { bench, folder } = context
  const report = (event: DeployEvent) => {
    if (event.kind === 'phase' && event.phase === 'activated') throw new Error('crash')
  }
  await bench.deployOnce(render(1, context), { report }).catch(() => null)
  const next = await bench.deployOnce(render(1, context), {})
  const [entry] = next.applicationData ?? []
  assert.equal([entry?.state, entry?.isEarlier], ['restored', true], print(next))

  runOnSimulatedHost(folder, /quorate-app restore shop [\d-]+/.exec(print(next))![0].split(' '))
  const retry = await bench.deployOnce(render(1, context), { retriesApplications: true })
  assert.is(retry.exit, 0, print(retry))
})

test('a rollback is not clean while the data has not returned', async (context) => {
  const { bench, folder } = context
  const report = (event: DeployEvent) => {
    if (event.kind !== 'reverted') return
    const [id] = runOnSimulatedHost(folder, ['quorate-app', 'copies', 'shop'])
      .match(/^[\d-]+/gm)!
      .toSorted()
      .slice(-1)
    const record = join(folder, 'var/lib/quorate-copies/shop', id!)
    renameSync(join(record, 'is-undone'), join(record, 'is-returning'))
  }
  const outcome = await bench.deployOnce(render(3, context), { report, retriesApplications: true })
  const states = outcome.applicationData?.map(({ state }) => state)
  assert.equal([outcome.exit, outcome.isOtherwiseDeployed, states], [4, undefined, ['unfinished']], print(outcome))
})

test('an entry of save that the host does not find holds the update', async ({ bench }) => {
  const { failure } = await bench.deployOnce(render(2, { save: "  save: ['web:/bd']" }), { apply: false })
  assert.is(failure?.code, 'save-entry-unmatched')
})

test('data that cannot be measured holds only its own application', async (context) => {
  const { bench } = context
  const lab = render(2, { ...context, blog: 3 })
  const failOnce = 'mkdir "$QUORATE_ROOT/run/asked" 2>/dev/null && echo "df: I/O error" >&2 && exit 1'
  wrapProgram(onBench(bench, lab), 'df', `case $* in *quorate-copies*) ${failOnce} ;; esac`)
  const outcome = await bench.deployOnce(lab, { apply: false })
  assert.match(
    outcome.failure?.what ?? '',
    /^docker cannot tell what the data of blog is, or how large: df: I\/O error$/,
  )
  assert.equal(
    outcome.applicationData?.filter(({ state }) => state === 'planned').map(({ application }) => application),
    ['shop'],
  )
})

test('a takeover with another image is an update, and the image that was pulled for it is recorded', async (context) => {
  const { bench, folder } = context
  const compose = (tag: number) => `services:\n  web: { image: 'chat:${tag}', volumes: ['./logs:/logs'] }\n`
  runProjectByHand(folder, '/opt/chat', { 'docker-compose.yml': compose(1), 'logs/today': 'hello\n' })
  const lab = render(1, { ...context, chat: compose(2) })
  const outcome = await bench.deployOnce(lab, {})
  const saved = outcome.applicationData?.filter(({ state }) => state === 'saved')
  assert.equal(
    saved?.map(({ application }) => application),
    ['chat'],
    print(outcome),
  )

  const records = join(folder, 'var/lib/quorate/pulled-images')
  const lines = readdirSync(records).map((name) => readFileSync(join(records, name), 'utf8'))
  assert.match(lines.filter((line) => line.includes('chat')).join(''), /^\d+ sha256:\w+ chat:2\n$/)
})

test.run()
