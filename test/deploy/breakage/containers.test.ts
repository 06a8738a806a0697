/** How a deployment to simulated hosts judges containers, with the test double of Docker. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { deployOutcomeMarkdownBlocks } from '../../../scripts/lib/review/markdown/outcome-markdown.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import type { TestBench } from '../../deployment/bench.ts'
import { appLabFiles, renderAppLab, shopCompose, withDeployedApps } from '../../deployment/labs/app-lab.ts'
import { listContainers, runOnSimulatedHost, setImageTraits } from '../../deployment/simulated-docker.ts'
import { assertEnding, assertRolledBack, onActivation } from './lab.ts'

const guest = `${appLabFiles['guests/docker.yaml']}memory: 1GiB\ncreate: { image: 'local:import/debian-13-genericcloud-amd64.qcow2' }\n`
/** With health checks, no container needs a soak. */
const compose = shopCompose.replaceAll('    restart:', "    healthcheck: { test: ['CMD', 'true'] }\n$&")
const base = {
  'guests/docker.yaml': guest,
  'services/apps.yaml': 'shop: { hosts: [docker], healthyWithinSeconds: 10 }\n',
  'apps/shop/compose.yaml': compose,
  'services/proxmox.yaml': 'version: 9\nwatch: false\n',
  'services/custom.yaml': 'tuning: { hosts: [docker], files: [/etc/tuning] }\n',
  'files/docker/etc/tuning': 'one\n',
}
const render = (changes: Readonly<Record<string, string>> = {}) => renderAppLab(base, changes)
const tuned = { 'files/docker/etc/tuning': 'two\n' }

function scenario(title: string, run: (bench: TestBench, folder: string) => Promise<void>): void {
  test(title, () => withDeployedApps(render(), run))
}

function assertWarning({ warnings = [] }: DeployOutcome, text: string): void {
  assert.ok(
    warnings.some((each) => each.includes(text)),
    warnings.join('\n'),
  )
}

scenario('a crash is rolled back, and every report has its masked log', async (bench, folder) => {
  setImageTraits(folder, 'shop/web:2.0', 'crashes', 'log denied: owl-9$tq', 'log ``` @admin <b>')
  const secrets = { ...bench.secrets, allValues: [{ id: 'unused', value: 'owl-9$tq' }] }
  const update = render({ 'apps/shop/compose.yaml': compose.replace(/web:1.0[^]*?unless-stopped/, 'web:2.0') })
  const outcome = await bench.deploy(update, { secrets })

  assertEnding(outcome, 3)
  assert.is(outcome.failure?.what, 'shop on docker: web has exited with 1')
  assert.ok(listContainers(folder).some(({ image, state }) => image === 'shop/web:1.0' && state === 'running'))
  const lines = ['denied: ***', '``` @admin <b>']
  assert.equal(outcome.containerLogs, [{ host: 'docker', application: 'shop', service: 'web', lines }])
  assert.match(formatDeploymentOutcome(outcome, true), 'last log lines of web of shop on docker:\n  denied: ***\n')
  assert.match(deployOutcomeMarkdownBlocks(outcome, '').join('\n'), `\`\`\`\`\n${lines.join('\n')}\n\`\`\`\``)

  const [host, ...command] = outcome.logs?.[0]?.split(' ') ?? []
  assert.is(host, 'docker:')
  runOnSimulatedHost(folder, command)

  // Now Compose itself fails, before any probe.
  setImageTraits(folder, 'shop/db:2.0', 'unhealthy', 'log cannot migrate')
  const waiting = compose.replace('    ports:', '    depends_on: { db: { condition: service_healthy } }\n$&')
  const early = await bench.deploy(render({ 'apps/shop/compose.yaml': waiting.replace('db:1.0', 'db:2.0') }))
  assertEnding(early, 3)
  assert.match(early.failure?.what ?? '', 'dependency failed to start')
  assert.is(early.containerLogs?.[0]?.lines[0], 'cannot migrate')
})

scenario('a container that was unhealthy fails no run, and each says so', async (bench, folder) => {
  setImageTraits(folder, 'shop/db:1.0', 'unhealthy')
  assertWarning(await bench.deploy(render()), 'shop on docker is deployed, but not healthy: db fails its health check')

  runOnSimulatedHost(bench.lab.folder('pve1'), ['qm', 'start', '120'])
  const changes = { ...tuned, 'apps/shop/web.conf': 'workers 2\n' }
  const reboot = { 'guests/docker.yaml': guest.replace('1GiB', '2GiB') }
  for (const more of [{}, reboot]) {
    const outcome = await bench.deploy(render({ ...changes, ...more }))
    assert.is(outcome.hosts['docker']?.rebooted === true, more === reboot)
    assertEnding(outcome, 0)
    assertWarning(outcome, 'shop on docker was not healthy before this run, and still is not: db fails')
  }
})

scenario('nor does it hide another container that the run has broken', async (bench, folder) => {
  runOnSimulatedHost(folder, ['docker', 'rm', '--force', 'shop-db-1'])
  const breakWeb = onActivation(
    () => setImageTraits(folder, 'shop/web:1.0', 'unhealthy', 'log no route'),
    () => setImageTraits(folder, 'shop/web:1.0'),
  )
  const outcome = await bench.deployOnce(render(tuned), breakWeb)

  assertRolledBack(outcome, /^shop on docker: web fails its health check$/)
  assert.is(outcome.containerLogs?.[0]?.lines[0], 'no route')
})

scenario('a rollback may restore a container that was unhealthy', async (bench, folder) => {
  setImageTraits(folder, 'shop/db:1.0', 'unhealthy')
  setImageTraits(folder, 'news:1', 'crashes')
  setImageTraits(folder, 'shop/web:1.1', 'crashes')
  const outcome = await bench.deploy(
    render({
      'apps/shop/compose.yaml': compose.replace('web:1.0', 'web:1.1'),
      'services/apps.yaml': `${base['services/apps.yaml']}tidings: { hosts: [docker] }\n`,
      'apps/tidings/compose.yaml': 'services: { news: { image: "news:1" } }\n',
    }),
  )

  assertEnding(outcome, 3)
  assert.equal(
    outcome.steps.map((step) => step.outcome),
    ['reverted', 'reverted'],
  )
  assert.equal(outcome.logs, ['docker: docker compose --project-name shop logs --tail 50'])
})

scenario('a rollback that does not bring a container back exits with 4', async (bench, folder) => {
  const damageData = onActivation(() => setImageTraits(folder, 'shop/web:1.0', 'unhealthy'))
  const outcome = await bench.deployOnce(render({ 'apps/shop/web.conf': 'workers 2\n' }), damageData)

  assertEnding(outcome, 4, 'probe apps.shop down')
  assert.match(outcome.failure?.what ?? '', 'healthyWithinSeconds')
})

// On a guest, the report only says that the guest does not answer.
const onNode = {
  'lab.yaml': appLabFiles['lab.yaml'].replace('proxmox', 'debian'),
  'nodes/pve1.yaml': null,
  'nodes/docker.yaml': appLabFiles['nodes/pve1.yaml'],
  'guests/docker.yaml': null,
  'services/proxmox.yaml': null,
}

test('an application on a node that has lost power is not blamed', () =>
  withDeployedApps(renderAppLab(base, onNode), async (bench) => {
    const powerCut = onActivation(() => bench.lab.node('docker').kill())
    const { exit, broken = [] } = await bench.deployOnce(renderAppLab(base, onNode, tuned), powerCut)

    const shop = broken.find(({ name }) => name === 'apps.shop')
    assert.equal([exit, shop?.state], [4, 'unknown'])
    assert.match(`${shop?.what}: ${shop?.next}`, /^shop on docker cannot be checked .*once the host responds/)
  }))

test.run()
