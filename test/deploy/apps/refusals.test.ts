/** The refusals for applications, on one simulated host with a test double of Docker. Each test continues the last. */
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { Failure } from '../../../scripts/lib/failure.ts'
import { readFileLines } from '../../../scripts/lib/simulator/host-folder.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { appLabFiles, renderAppLab, shopCompose } from '../../deployment/labs/app-lab.ts'
import {
  installDockerByHand,
  listContainers,
  runOnSimulatedHost,
  runProjectByHand,
} from '../../deployment/simulated-docker.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { onBench, wrapProgram } from '../operation-reports/check-reports.ts'

const test = suite<{ bench: TestBench; folder: string }>('the refusals for applications')
test.before(async (context) => {
  context.bench = await startTestBench(renderAppLab(), 20, renderers, { proxmox: 'clustered' })
  context.folder = context.bench.lab.folder('docker')
})
test.after(({ bench }) => bench.close())

/** The dry run and the deployment must agree. */
async function expectRefusal(bench: TestBench, lab: LabRendering, code: Failure['code']): Promise<Failure> {
  const { failure } = await bench.deploy(lab)
  assert.equal([failure?.code, failure?.now], [code, 'nothing was changed on any host'], JSON.stringify(failure))
  assert.equal((await bench.deploy(lab, { apply: false })).failure, failure)
  return failure!
}

const onProxy = { 'apps/shop/compose.yaml': `${shopCompose}networks:\n  default: { name: proxy, external: true }\n` }

test('a new Docker is checked before the first application starts', async ({ bench, folder }) => {
  const { failure } = await bench.deploy(renderAppLab(onProxy))
  assert.is(failure?.code, 'application-dependency-missing')
  assert.equal(listContainers(folder), [])
})

test('a missing network is refused, with a command that creates it', async ({ bench, folder }) => {
  installDockerByHand(folder)
  const { next } = await expectRefusal(bench, renderAppLab(onProxy), 'application-dependency-missing')
  runOnSimulatedHost(folder, /docker network create \w+/.exec(next)![0].split(' '))
  assert.is((await bench.deploy(renderAppLab(onProxy), { apply: false })).failure, null)
})

test('a port of another container is refused while that runs', async ({ bench, folder }) => {
  runProjectByHand(folder, '/srv/stats', {
    'compose.yaml': "services:\n  ui: { image: stats:3, ports: ['8080:3000'] }\n",
  })
  const { what, next } = await expectRefusal(bench, renderAppLab(), 'application-conflict')
  assert.is(what, 'shop needs port 8080/tcp on docker, which the container stats-ui-1 has')

  runOnSimulatedHost(folder, /docker stop [\w-]+/.exec(next)![0].split(' '))
  assert.is((await bench.deploy(renderAppLab(), { apply: false })).failure, null)
})

test('a run that changes no application asks for Compose once, and takes no inventory', async (context) => {
  const { bench, folder } = context
  await expectSuccess(bench.deploy(renderAppLab()))
  wrapProgram(onBench(bench, renderAppLab()), 'docker', 'echo "$*" >>"$QUORATE_ROOT/run/docker-calls"')
  await expectSuccess(bench.deployOnce(renderAppLab(), {}))
  const calls = readFileLines(join(folder, 'run/docker-calls')).filter((call) =>
    /^(?:compose|network|volume|image) /.test(call),
  )
  assert.equal(calls, ['compose version --short'])
})

test('a guest that the run creates gets Docker and its images', () => {
  const guest = `${appLabFiles['guests/docker.yaml']}create: { image: 'local:import/debian.qcow2' }\n`
  const lab = renderAppLab({ 'guests/docker.yaml': guest, 'services/proxmox.yaml': 'version: 9\n' })
  const started = startTestBench(lab, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['docker'] })
  return useAndClose(started, async (bench) => {
    await expectSuccess(bench.deploy(lab))
    assert.equal(
      listContainers(bench.lab.folder('docker')).map(({ state }) => state),
      ['running', 'running'],
    )
  })
})

test('new settings of a network are refused, unless it gets a new name', async ({ bench }) => {
  const withNetwork = (keys: string) =>
    renderAppLab({ 'apps/shop/compose.yaml': `${shopCompose}networks:\n  default: { ${keys} }\n` })
  const subnet = 'ipam: { config: [{ subnet: 172.30.0.0/24 }] }'
  await expectSuccess(bench.deploy(renderAppLab()))
  assert.is((await bench.deploy(withNetwork('driver: bridge, labels: { a: b }'), { apply: false })).failure, null)

  assert.match((await expectRefusal(bench, withNetwork(subnet), 'application-setting-fixed')).what, 'shop_default')
  await expectSuccess(bench.deploy(withNetwork(`name: shop_2, ${subnet}`)))
  await expectSuccess(bench.deploy(renderAppLab()))
})

test.run()
