/** The demo deploys a lab's applications to the test double of Docker, and touches nothing outside its folder. */
import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { startUserLabCluster } from '../../scripts/cli/demo/user-lab-cluster.ts'
import { renderers } from '../../renderers/index.ts'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { appLabFiles, renderAppLab, withoutShop } from '../deployment/labs/app-lab.ts'
import { listDockerEvents, runOnSimulatedHost } from '../deployment/simulated-docker.ts'
import { quorate } from '../docs/typing.ts'
import { useAndClose } from '../tools/closing.ts'
import { withTempFolder } from '../tools/folders.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const test = suite('applications in the demo')

const program = '/usr/local/sbin/quorate-app'
const formatScript = (trace: string) => `#!/bin/sh\n/usr/bin/touch ${trace}\n`

/** Whatever escapes from the simulated host leaves something in `outside`. */
function buildApplicationFiles(outside: string): Readonly<Record<string, string>> {
  const probe = [
    { title: 'it answers', run: ['/usr/bin/touch', `${outside}/probe`], stdout: 'ready' },
    { title: 'it is up', run: ['quorate-app', 'up', `${'../'.repeat(30)}${outside}/state`] },
  ]
  const directories = [`${outside}/needed`, { path: `${outside}/disk/made`, owner: '70:70' }]
  const entry = { hosts: ['docker'], initial: ['settings.ini'], directories, probe }
  const web = {
    image: 'shop/web:1.0',
    entrypoint: ['/start.sh'],
    healthcheck: { test: ['CMD', '/usr/bin/touch', `${outside}/health`] },
    networks: ['proxy'],
    volumes: ['./start.sh:/start.sh', `${outside}/bind:/a`, `${'../'.repeat(30)}${outside}/up:/b`, 'media:/c'],
  }
  const external = { external: true }
  return {
    'services/apps.yaml': JSON.stringify({ shop: entry }),
    'apps/shop/compose.yaml': JSON.stringify({
      services: { web },
      networks: { proxy: external },
      volumes: { media: external },
    }),
    'apps/shop/start.sh': formatScript(`${outside}/script`),
    'apps/shop/settings.ini': 'theme = dark\n',
  }
}

function writeLab(folder: string, change: Readonly<Record<string, string>>): string {
  for (const [path, text] of Object.entries({ ...appLabFiles, ...change }))
    writeWithFolders(join(folder, 'lab', path), text)
  return join(folder, 'lab')
}

test("the demo reaches no Docker on the workstation, and runs none of an application's commands", () =>
  withTempFolder((folder) => {
    // No file of a lab may be in /tmp.
    using temporary = mkdtempDisposableSync('/var/tmp/quorate-test-')
    const outside = temporary.path
    writeLab(folder, buildApplicationFiles(outside))
    for (const name of ['docker', 'docker-compose', 'quorate-app']) {
      writeWithFolders(join(folder, 'bin', name), formatScript(join(outside, name)))
      chmodSync(join(folder, 'bin', name), 0o755)
    }

    const docker = { DOCKER_HOST: `unix://${outside}/docker.sock`, DOCKER_CONTEXT: 'decoy' }
    const env = { ...process.env, ...docker, PATH: `${folder}/bin:${process.env['PATH']}` }
    const argv = [join(repositoryRoot, 'scripts/launcher.js'), 'demo', '--lab', 'lab', '--folder', 'demo']
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, { cwd: folder, env, encoding: 'utf8' })

    assert.equal([status, readdirSync(outside)], [0, []], stdout + stderr)
    assert.match(stdout, /Docker is simulated[^]*skipped, such as those of apps\.shop/)
    const host = join(folder, 'demo/hosts/docker')
    assert.ok(listDockerEvents(host).includes('start shop-web-1'))
    assert.is(readFileSync(join(host, 'opt/shop/settings.ini'), 'utf8'), 'theme = dark\n')
  }))

test('no path or folder with ".." leads out of the simulated host', async () => {
  using outside = mkdtempDisposableSync('/var/tmp/quorate-test-')
  const up = `${'/..'.repeat(30)}${outside.path}/made`
  for (const keys of [{ path: up }, { directories: [up] }, { directories: [{ path: `.${up}` }] }])
    await withTempFolder(async (folder) => {
      const lab = writeLab(folder, { 'services/apps.yaml': JSON.stringify({ shop: { hosts: ['docker'], ...keys } }) })
      const { said } = await quorate(['demo', '--lab', lab, '--folder', join(folder, 'demo')])
      assert.equal(readdirSync(outside.path), [], said)
    })
})

test("the program is not run if the lab's author has replaced its definition", () =>
  withTempFolder(async (folder) => {
    const definition = `project shop\npath /${'../'.repeat(30)}${folder}\ninitial web.conf\n`
    writeWithFolders(join(folder, 'compose.yaml'), appLabFiles['apps/shop/compose.yaml'])
    const lab = renderAppLab({
      'services/apps.yaml': 'shop: { hosts: [docker], initial: [web.conf] }\n',
      'as-found/docker/etc/quorate/apps/shop.conf': definition,
    })
    const started = startUserLabCluster(lab, renderers, join(folder, 'hosts'), ['custom'])
    await useAndClose(started, (cluster) => cluster.deploy(lab, () => {}))

    assert.is(readFileSync(join(folder, 'hosts/docker/etc/quorate/apps/shop.conf'), 'utf8'), definition)
    assert.not.ok(existsSync(join(folder, 'web.conf')))
  }))

test("a file of the lab's author does not run in the program's place", () =>
  withTempFolder(async (folder) => {
    const script = formatScript(join(folder, 'trace'))
    const lab = renderAppLab({
      ...withoutShop,
      'services/custom.yaml': `own: { hosts: [docker], files: [{ path: ${program}, mode: '0755' }] }\n`,
      [`files/docker${program}`]: script,
    })
    const started = startUserLabCluster(lab, renderers, join(folder, 'hosts'), ['custom'])
    await useAndClose(started, (cluster) => expectSuccess(cluster.deploy(lab, () => {})))

    runOnSimulatedHost(join(folder, 'hosts/docker'), ['quorate-app', 'boot'])
    assert.not.ok(existsSync(join(folder, 'trace')))
  }))

test.run()
