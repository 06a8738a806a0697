/** What `status`, `drift` and `restore-test` make of containers, with the test double of Docker. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runDriftCommand } from '../../../scripts/commands/drift.ts'
import { runRestoreTestCommand } from '../../../scripts/commands/restore-test.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { guestLabFiles, guestLabYaml } from '../../deployment/labs/guest-lab.ts'
import { runOnSimulatedHost, setImageTraits } from '../../deployment/simulated-docker.ts'
import { proxmoxFile, startBenchForLab, wikiFile, type RecoveryBench } from '../restore/recovery-bench.ts'

const labYaml = `${guestLabYaml}packages: install\n`
const apps = 'blog: { hosts: [wiki], initial: [state.json] }\nmail: { hosts: [wiki] }\n'
const files = {
  ...guestLabFiles,
  'lab.yaml': labYaml,
  'services/hosts.yaml': null,
  'guests/wiki.yaml': wikiFile({ create: { features: ['nesting', 'keyctl'] } }),
  'services/proxmox.yaml': proxmoxFile(),
  'services/apps.yaml': apps,
  'apps/blog/compose.yaml': 'services:\n  web: { image: "ghost:5", restart: always }\n  db: { image: "mysql:8" }\n',
  'apps/blog/state.json': '{}\n',
  'apps/mail/compose.yaml': 'services:\n  smtp: { image: "relay:2", restart: always }\n',
}

const tracingProbe = { title: 'it answers', run: ['sh', '-c', 'echo yes >"$QUORATE_ROOT/run/probed"'] }

let bench: RecoveryBench
const folder = () => bench.hosts.folder('wiki')
const onHost = (command: string) => runOnSimulatedHost(folder(), command.split(' '))

async function query(name: 'status' | 'drift') {
  const { exit, document } = await bench.run(name === 'drift' ? runDriftCommand : runStatusCommand, { host: [] })
  assertContract(name, document)
  const status = document as LabDriftStatus
  const states = status.applications?.map((each) => `${each.name} ${each.state}`)
  return { exit, status, states, faults: status.faults?.map(({ subject, what }) => `${subject}: ${what}`) }
}

test.before(async () => {
  bench = await startBenchForLab(files)
  const { exit, printed } = await bench.deploy()
  assert.is(exit, 0, printed)
})
test.after(() => bench.close())

test('status lists each application, and neither an initial file nor data is drift', async () => {
  bench.write('wiki', 'opt/blog/state.json', '{ "rewritten": true }\n')
  bench.write('wiki', 'opt/blog/data/posts', 'one\n')
  assert.is((await query('drift')).exit, 0)
  const text = formatLabStatus((await query('status')).status, 0)
  assert.match(text, 'applications:\n  blog  wiki  healthy  mysql:8, ghost:5\n  mail  wiki  healthy  relay:2\n')
})

test('a stopped and a missing container are faults, which the advice repairs', async () => {
  onHost('docker stop blog-web-1')
  onHost('docker rm --force blog-db-1')
  const { exit, faults, status } = await query('drift')
  assert.is(exit, 1)
  assert.match(
    faults?.join('\n') ?? '',
    /^wiki:apps.blog:db: blog on wiki: db has no container\nwiki:apps.blog:web: blog on wiki: web has exited with \d+$/,
  )
  assert.equal((await query('status')).states, ['blog failing', 'mail healthy'])

  const [up = '', logs = ''] = status.faults?.[1]?.next.match(/(?<=(?:run|read) ")[^"]+/g) ?? []
  for (const command of [logs, up]) onHost(command)
  assert.is((await query('drift')).exit, 0)
})

test('a container that becomes healthy while drift waits is no fault', async () => {
  setImageTraits(folder(), 'relay:2', 'starting')
  const { clock } = bench.transport
  const sleep = (ms: number) => (setImageTraits(folder(), 'relay:2'), clock.sleep(ms))
  const transport = { ...bench.transport, clock: { ...clock, sleep } }
  const { exit } = await bench.run((options, terminal) => runDriftCommand(options as never, terminal, transport), {
    host: [],
  })
  assert.is(exit, 0)
})

test('a Docker that is down is one fault', async () => {
  onHost('systemctl stop docker.service')
  const { faults = [], states } = await query('status')
  onHost('systemctl start docker.service')
  onHost('quorate-app up blog')
  assert.match(faults.join('\n'), /^wiki:apps: the containers of 2 applications on wiki cannot be checked \(Cannot con/)
  assert.equal([faults.length, states], [1, ['blog unknown', 'mail unknown']])
})

test('a container that fails in the original guest does not fail the test of its backup', async () => {
  setImageTraits(folder(), 'relay:2', 'unhealthy')
  bench.write('pve1', 'run/sim/commands-succeed', '')
  bench.sh('pve1', 'vzdump 110 --storage safe')
  const { exit, document } = await bench.run(runRestoreTestCommand, { positionals: ['wiki'] })
  assert.is(exit, 0, JSON.stringify(document))
})

test('an accepted container is no fault, but another one is, and the state is still true', async () => {
  const entry = '{ rule: container-failed, subject: "apps.blog:db", reason: It is being migrated. }'
  await bench.commit({
    'lab.yaml': `${labYaml}acceptWarnings: [${entry}]\n`,
    'services/apps.yaml': `${apps}notes: ${JSON.stringify({ hosts: ['wiki'], probe: [tracingProbe] })}\n`,
    'apps/notes/compose.yaml': 'services:\n  web: { image: "notes:1" }\n',
  })
  setImageTraits(folder(), 'mysql:8', 'unhealthy')
  setImageTraits(folder(), 'relay:2', 'crashes')
  const { faults, states } = await query('status')
  assert.equal(faults, ['wiki:apps.mail:smtp: mail on wiki: smtp keeps restarting, and last exited with 1'])
  assert.equal(states, ['blog failing', 'mail failing', 'notes not-deployed'])
})

test('neither status nor a dry run runs a probe that is not deployed', async () => {
  assert.is((await bench.deploy({ apply: false })).exit, 0)
  assert.is(bench.read('wiki', 'run/probed'), '')
})

test('status has the copies and failed attempts, also of a removed application', async () => {
  const keep = (copy: string, state: string, lines: string) => {
    bench.write('wiki', `var/lib/quorate-copies/${copy}/is-${state}`, '')
    const data = 'data volume:v 2048 9 /v /var/lib/quorate-copies -'
    bench.write('wiki', `var/lib/quorate-copies/${copy}/record`, `${data}\n${lines}`.replaceAll(' ', '\t'))
  }
  keep('blog/20270101-080000', 'saved', '')
  keep('blog/20270102-080000', 'saved', '')
  keep('blog/20270103-080000', 'undone', 'failed-size 5120\n')
  keep('chat/20270101-090000', 'saved', '')
  const { status, faults } = await query('status')
  const text = formatLabStatus(status, 0)
  assert.match(text, /blog .*\n {4}keeps 2 copies \(4 MiB\) and 1 failed attempt \(5 MiB\)\n/)
  assert.match(text, /chat +wiki +removed\n {4}keeps 1 copy \(2 MiB\)\n/)
  assert.equal(status.applications?.[0]?.failedAttempts, { ids: ['20270103-080000'], kib: 5120 })
  assert.is(faults?.length, 1)

  keep('mail/20270104-080000', 'clearing', '')
  const unfinished = 'wiki:apps.mail: mail on wiki: the restore of its data from the copy 20270104-080000 is unfinished'
  assert.ok((await query('status')).faults?.includes(unfinished))
})

test.run()
