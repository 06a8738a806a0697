/** Projects with several containers, and the takeover from an item of custom.yaml. */
import * as assert from 'uvu/assert'
import { waitUntil } from '../../rehearsal/machines/inside/wait-until.ts'
import { findDockerDifferences } from '../../simulator/contract/docker-rows.ts'
import { listReplaced, type DockerLab } from './docker-lab.ts'
import { recipeComposePath, recipeFiles } from './recipe.ts'

const logo = Buffer.from([0x89, 0x50, 0x4e, 0x47, 0, 0xff, 0xfe, 13, 10])

/** Only `db` has a restart policy. Its data is in an anonymous volume. */
const notes = (motto = 'first') => `x-box: &box
  image: example/box:1.0
  healthcheck: { test: [CMD, /bin/busybox, test, '!', -e, /sick], interval: 1s, retries: 1 }
services:
  db:
    <<: *box
    restart: always
    environment: { PASSWORD: '\${DB_PASSWORD}' }
    volumes: [/rows]
  migrate:
    image: example/box:1.0
    command: [/scripts/migrate.sh]
    volumes: [./scripts:/scripts]
  web:
    <<: *box
    user: '1000:1000'
    volumes: [./config:/config, ./logo.png:/logo.png]
    networks: [default, edge]
    depends_on: { db: { condition: service_healthy }, migrate: { condition: service_completed_successfully } }
  worker:
    <<: *box
    configs: [motto]
    secrets: [token]
configs:
  motto: { content: ${motto} }
secrets:
  token: { environment: TOKEN }
networks:
  edge: { name: edge, external: true }
`

const proxy = `services:
  proxy:
    image: example/box:1.0
    healthcheck: { test: [CMD, /bin/busybox, 'true'], interval: 1s }
    networks: [edge]
networks:
  edge: { name: edge }
`

const notesKeys = `hosts: [docker], secrets: [DB_PASSWORD, TOKEN], healthyWithinSeconds: 30,
  directories: [{ path: config, owner: '1000:1000' }], initial: [config/]`
const entries = `notes: { ${notesKeys} }\nproxy: { hosts: [docker] }\n`

const inContainer = (lab: DockerLab, service: string, script: string) =>
  lab.sh(`docker exec notes-${service}-1 /bin/busybox sh -ec '${script}'`)

async function expectReplaced(lab: DockerLab, services: string[], change: () => Promise<unknown>): Promise<void> {
  const before = await lab.listContainers()
  await change()
  assert.equal(
    listReplaced(before, await lab.listContainers()),
    services.map((service) => `notes-${service}-1`),
  )
}

async function changeSecret(lab: DockerLab, name: string, value: string): Promise<void> {
  await lab.workstation.setSecret(`apps.notes.${name}`, value)
  await lab.merge({})
}

/** Each builds on the one before. */
export const projectSteps: Record<string, (lab: DockerLab) => Promise<void>> = {
  async 'an item of custom.yaml is taken over with its volume, and a revert hands it back'(lab) {
    await lab.edit(recipeFiles, { 'custom.grafana.password': 'sesame-1' })
    await lab.merge({})
    await lab.expectAnswer('3000/api/health', 'old sesame-1 old')

    const withSecret = 'environment: { GF_SECURITY_ADMIN_PASSWORD: "${PASSWORD}" }'
    const compose = recipeFiles[recipeComposePath].replace('env_file: secrets.env', withSecret)
    const takeover = (tag: string) => ({
      'services/custom.yaml': null,
      files: null,
      'services/apps.yaml': 'grafana: { hosts: [docker], secrets: [PASSWORD] }\n',
      'apps/grafana/compose.yaml': compose.replace('12.1.0', tag),
    })
    await lab.edit(takeover('12.6.6'), { 'apps.grafana.PASSWORD': 'sesame-1' })
    await lab.merge({}, 3)
    await lab.expectAnswer('3000/api/health', 'old sesame-1 old')
    await lab.revert()

    const containers = await lab.listContainers()
    await lab.edit(takeover('12.1.0'), { 'apps.grafana.PASSWORD': 'sesame-1' })
    await lab.merge({})
    assert.equal(await lab.listContainers(), containers, 'an unchanged container keeps running')
    await lab.revert()
    await lab.deploy()
    await lab.expectAnswer('3000/api/health', 'old sesame-1 old')
    await lab.merge({ 'services/custom.yaml': null, files: null })
  },

  async 'a project starts after the one with its network, with its job, its folder and its files'(lab) {
    const files = {
      'services/apps.yaml': entries,
      'apps/proxy/docker-compose.yml': proxy,
      'apps/notes/compose.yaml': notes(),
      'apps/notes/logo.png': logo,
      'apps/notes/config/settings.ini': 'theme = light\n',
      'apps/notes/scripts/migrate.sh': '#!/bin/busybox sh\necho migrated\n',
    }
    await lab.edit(files, { 'apps.notes.DB_PASSWORD': 'db-password-1', 'apps.notes.TOKEN': 'token-value-1' })
    await lab.merge({})
    assert.is(await inContainer(lab, 'web', 'busybox base64 /logo.png'), logo.toString('base64'))
    await inContainer(lab, 'web', 'echo own = yes >>/config/settings.ini')
    await inContainer(lab, 'db', 'echo row >/rows/table')
    assert.is((await lab.quorate('drift')).exit, 0)
  },

  async 'each change recreates only the containers that use it'(lab) {
    await expectReplaced(lab, ['db'], () => changeSecret(lab, 'DB_PASSWORD', 'db-password-2'))
    await expectReplaced(lab, ['worker'], () => changeSecret(lab, 'TOKEN', 'token-value-2'))
    await expectReplaced(lab, ['worker'], () => lab.merge({ 'apps/notes/compose.yaml': notes('second') }))
    assert.is(await inContainer(lab, 'worker', 'busybox cat /motto /run/secrets/token'), 'secondtoken-value-2')
    await expectReplaced(lab, ['web'], () => lab.merge({ 'apps/notes/logo.png': logo.subarray(0, 7) }))
    await expectReplaced(lab, [], () => lab.merge({ 'apps/notes/config/settings.ini': 'theme = dark\n' }))
    assert.is(await inContainer(lab, 'web', 'busybox cat /config/settings.ini'), 'theme = light\nown = yes')
  },

  async 'a container that was unhealthy before is a fault, but fails no deployment'(lab) {
    await inContainer(lab, 'db', ': >/sick')
    await waitUntil(async () => (await lab.sh('docker ps --quiet --filter health=unhealthy')) !== '')
    const drift = await lab.quorate('drift')
    assert.is(drift.exit, 1)
    assert.match(drift.output, 'db fails its health check')

    await expectReplaced(lab, ['web'], () => lab.merge({ 'apps/notes/logo.png': logo }))
    await inContainer(lab, 'db', 'busybox rm /sick')
    await waitUntil(async () => (await lab.sh('docker ps --quiet --filter health=unhealthy')) === '')
  },

  async 'a container with settings from outside the lab is a fault, which the printed command repairs'(lab) {
    await lab.sh(
      `cd /opt/notes; echo 'services: { worker: { hostname: other } }' >compose.override.yaml; docker compose up --detach`,
    )
    const drift = await lab.quorate('drift')
    assert.is(drift.exit, 1)
    assert.match(drift.output, 'worker was recreated by hand')
    await lab.sh(
      `PATH=$PATH:/usr/local/sbin; ${/run "(quorate-app [^"]+)"/.exec(drift.output)![1]}; rm /opt/notes/compose.override.yaml`,
    )
    assert.is((await lab.quorate('drift')).exit, 0)
  },

  async 'a mounted file that was forgotten replaces the folder that Docker has created for it'(lab) {
    const mounting = notes('second').replace(
      'configs: [motto]',
      'configs: [motto]\n    volumes: [./late.ini:/late.ini]',
    )
    await lab.merge({ 'apps/notes/compose.yaml': mounting })
    await lab.sh('test -d /opt/notes/late.ini')
    await expectReplaced(lab, ['worker'], () => lab.merge({ 'apps/notes/late.ini': 'here\n' }))
    assert.is(await inContainer(lab, 'worker', 'busybox cat /late.ini'), 'here')
  },

  async 'a job that fails is rolled back, with its log'(lab) {
    const failing = { 'apps/notes/scripts/migrate.sh': '#!/bin/busybox sh\necho no such column; exit 1\n' }
    assert.match(await lab.merge(failing, 3), 'no such column')
    await lab.revert()
    await lab.deploy()
    assert.is((await lab.quorate('drift')).exit, 0)
  },

  async 'containers without a restart policy run after a power cut, and after a restart of Docker'(lab) {
    const containers = await lab.listContainers()
    const areBack = async () => listReplaced(containers, await lab.listContainers()).length === 0
    await lab.powerCycle()
    await waitUntil(areBack)
    await lab.sh('systemctl restart docker')
    await waitUntil(areBack)
  },

  async 'a rename that would leave data behind is refused, and its printed keys keep the data'(lab) {
    await lab.workstation.git('mv', 'lab/apps/notes', 'lab/apps/wiki')
    const secrets = { 'apps.wiki.DB_PASSWORD': 'db-password-2', 'apps.wiki.TOKEN': 'token-value-2' }
    await lab.edit({ 'services/apps.yaml': entries.replace('notes', 'wiki') }, secrets)
    await lab.workstation.commit('Rename the application', {})
    const { exit, output } = await lab.quorate('deploy', '--apply')
    assert.is.not(exit, 0)
    for (const key of ['project: notes', 'path: /opt/notes']) assert.match(output, key)

    await lab.merge({ 'services/apps.yaml': entries.replace('notes: {', 'wiki: { project: notes, path: /opt/notes,') })
    assert.is(await inContainer(lab, 'db', 'busybox cat /rows/table'), 'row')
  },

  async 'an anonymous volume survives a removal, a power cut and the revert'(lab) {
    await lab.merge({ 'services/apps.yaml': null, apps: null })
    await lab.powerCycle()
    assert.equal(await lab.listContainers(), {})
    await lab.revert()
    await lab.deploy()
    assert.is(await inContainer(lab, 'db', 'busybox cat /rows/table'), 'row')
    assert.is(await inContainer(lab, 'web', 'busybox cat /config/settings.ini'), 'theme = light\nown = yes')
  },

  async 'a second attempt at a crashing application with an anonymous volume fails too'(lab) {
    const entry = `${await lab.workstation.read('services/apps.yaml')}broken: { hosts: [docker] }\n`
    const compose = 'services:\n  db: { image: example/broken:12.6.6, volumes: [/rows] }\n'
    await lab.merge({ 'services/apps.yaml': entry, 'apps/broken/compose.yaml': compose }, 3)
    await lab.merge({ 'apps/broken/compose.yaml': compose.replace('volumes', 'hostname: db, volumes') }, 3)
  },

  async 'the test double of Docker answers as the real one does'(lab) {
    await lab.sh(
      `mkdir -p /root/box/bin; cp /usr/bin/busybox /root/box/bin/sleep; tar -C /root/box -c . | docker import - box:1`,
    )
    async function run(script: string) {
      const [, output = '', exit] = /^([^]*?)\s*exit (\d+)$/.exec(
        await lab.sh(`set +e; (${script}\n); echo "exit $?"`),
      )!
      return { exit: Number(exit), output }
    }
    assert.equal(await findDockerDifferences(run, '/root', 'rows'), [])
  },
}
