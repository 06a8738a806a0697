/** The installation of Docker and the pulls, on one simulated host with a test double of Docker. Each test continues the last. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { appLabFiles, renderAppLab, shopCompose, withoutShop } from '../../deployment/labs/app-lab.ts'
import {
  listContainers,
  listDockerEvents,
  runOnSimulatedHost,
  setImageTraits,
} from '../../deployment/simulated-docker.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { checkReports, onBench, wrapProgram } from './check-reports.ts'

const test = suite<{ bench: TestBench; folder: string }>('the reports of operations for applications')
test.before(async (context) => {
  context.bench = await startTestBench(renderAppLab(), 20, renderers, { proxmox: 'clustered' })
  context.folder = context.bench.lab.folder('docker')
})
test.after(({ bench }) => bench.close())

const withWeb = (tag: string) => ({ 'apps/shop/compose.yaml': shopCompose.replace('web:1.0', `web:${tag}`) })
const listPulls = (folder: string) => listDockerEvents(folder).filter((event) => event.startsWith('pull '))

/** An item that goes before the application, and brings the host online. */
const uplink = {
  'services/custom.yaml': `uplink:
  hosts: [docker]
  files: [/etc/uplink.conf]
  onChange: [{ run: [sh, -c, 'rm -f "$QUORATE_ROOT/run/sim/apt-offline"'] }]
`,
  'files/docker/etc/uplink.conf': 'on\n',
}

const motd = {
  'services/custom.yaml': 'greeting: { hosts: [docker], files: [/etc/greeting] }\n',
  'files/docker/etc/greeting': 'hello\n',
}

const renderWithUplink = (tag: string) => renderAppLab(withWeb(tag), uplink)

test('without "packages: install", a host without Docker is refused with the command', async ({ bench }) => {
  const manual = renderAppLab({ 'lab.yaml': appLabFiles['lab.yaml'].replace('packages: install\n', '') })
  const { failure } = await bench.deploy(manual)
  assert.equal([failure?.code, failure?.now], ['docker-missing', 'nothing was changed on any host'])
  assert.match(failure?.next ?? '', 'on docker: apt-get install docker.io docker-cli docker-compose')
})

test('a new host gets Docker, which starts at boot, and the images', async ({ bench, folder }) => {
  const expected = { 'docker:docker': 'done', 'pull-images:docker': 'done' } as const
  const outcome = await checkReports(onBench(bench, renderAppLab()), expected)
  assert.is(runOnSimulatedHost(folder, ['systemctl', 'is-enabled', 'docker.service']), 'enabled\n')
  assert.not.match(JSON.stringify([outcome.warnings, outcome.packages]), 'docker.service')

  const progress = bench.events.flatMap((event) => (event.kind === 'installing' ? event.detail : []))
  assert.equal(
    progress.filter((line) => line.endsWith(' shop/db:1.0')),
    ['pulling shop/db:1.0', 'pulled shop/db:1.0'],
  )
})

test('a wrong tag changes no container, and holds nothing else', async ({ bench, folder }) => {
  await expectSuccess(bench.deploy(renderAppLab()))
  setImageTraits(folder, 'shop/web:1.x', 'missing')
  const before = listContainers(folder)
  const { exit, failure, failedFiles } = await bench.deploy(renderAppLab(withWeb('1.x'), motd))

  assert.equal([exit, failure?.code, failedFiles], [4, 'image-pull-failed', undefined])
  assert.match(failure?.what ?? '', /^shop\/web:1.x for shop cannot be pulled on docker: manifest for .* not found/)
  assert.match(failure?.next ?? '', "correct the image's name or tag in apps/shop/")
  assert.equal(listContainers(folder), before)
  assert.ok(existsSync(join(folder, 'etc/greeting')))
})

test('a registry that needs an earlier step is tried again after it, and no tag is pulled twice', async (context) => {
  const { bench, folder } = context
  const earlier = listPulls(folder).length
  writeWithFolders(join(folder, 'run/sim/apt-offline'), '')
  const expected = {
    'pull-images:docker': 'failed',
    'retry-pulls:docker': 'done',
    'measure-data:docker shop': 'done',
  } as const
  await checkReports(onBench(bench, renderWithUplink('1.1')), expected)
  assert.equal(new Set(listPulls(folder).slice(earlier)), new Set(['pull shop/web:1.1']))
})

test('a stopped Docker is started for a change, and one that does not answer stops the run', async (context) => {
  const { bench, folder } = context
  await expectSuccess(bench.deploy(renderWithUplink('1.1')))
  const changed = renderAppLab(withWeb('1.1'), uplink, { 'apps/shop/web.conf': 'workers 2\n' })
  runOnSimulatedHost(folder, ['systemctl', 'stop', 'docker.service'])
  wrapProgram(
    onBench(bench, changed),
    'systemctl',
    '[ "$2" != docker.service ] || { echo Unit is masked. >&2; exit 1; }',
  )
  const { failure } = await bench.deploy(changed)
  assert.is(failure?.code, 'docker-unavailable')
  assert.match(failure?.what ?? '', 'masked')

  wrapProgram(onBench(bench, changed), 'systemctl', '')
  await checkReports(onBench(bench, changed), { 'docker:docker': 'done', 'pull-images:docker': 'nothing-to-do' })
})

test('a removed application is recorded', async ({ bench }) => {
  await checkReports(onBench(bench, renderAppLab(withoutShop)), { 'record-removed-app:docker shop': 'done' })
})

test.run()
