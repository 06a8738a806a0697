/** A Compose project passes from a custom item to an application and back, on the test double of Docker. */
import { readFileSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { expectSuccess } from '../tools/succeeded.ts'
import { renderAppLab, shopCompose, withAppHosts, withDeployedApps, withoutShop } from './labs/app-lab.ts'
import { installDockerByHand, listContainers, listDockerEvents } from './simulated-docker.ts'

const oldCompose = `name: shop\n${shopCompose}`
const run = (command: string) => ({ run: command.split(' ') })

function recipe(folder: string, more: object = {}, compose = oldCompose) {
  const files = { 'compose.yaml': compose, 'web.conf': 'workers 1\n', 'leftover.env': 'A=1\n' }
  const item = {
    hosts: ['docker'],
    layer: 'monitoring',
    files: Object.keys(files).map((name) => `${folder}/${name}`),
    onChange: [
      ...['enable', 'start'].map((verb) => ({ unit: 'docker.service', do: verb })),
      run(`docker compose -f ${folder}/compose.yaml up --detach`),
    ],
    onRemove: [run('docker compose --project-name shop down')],
    ...more,
  }
  const sources = Object.entries(files).map(([name, text]) => [`files/docker${folder}/${name}`, text] as const)
  return { ...withoutShop, 'services/custom.yaml': JSON.stringify({ store: item }), ...Object.fromEntries(sources) }
}

/** A new image would make it an update, which stops the whole project. */
const withSetting = (text: string) => ({ 'apps/shop/web.conf': `${text}\n` })
const listRunning = (folder: string) => listContainers(folder).map(({ image, state }) => `${image} ${state}`)
const running = ['shop/db:1.0 running', 'shop/web:1.0 running']
const readSetting = (folder: string) => readFileSync(join(folder, 'opt/shop/web.conf'), 'utf8')
const wasDatabaseStopped = (folder: string) => listDockerEvents(folder).includes('stop shop-db-1')

/** Follows the steps of the application, because it names its container. */
const failsAfterwards = {
  'services/custom.yaml': JSON.stringify({
    check: {
      hosts: ['docker'],
      layer: 'monitoring',
      files: ['/etc/check'],
      check: [{ title: 'fails', run: ['sh', '-c', 'docker inspect shop-web-1 && false'] }],
    },
  }),
  'files/docker/etc/check': 'text\n',
}

test('a takeover that fails leaves the item running, and one that works and its revert never stop the database', () =>
  withAppHosts(renderAppLab(), async (bench, folder) => {
    const old = renderAppLab(recipe('/opt/shop'))
    const assertOldRuns = () => {
      assert.equal(listRunning(folder), running)
      assert.is(readSetting(folder), 'workers 1\n')
      assert.is(readFileSync(join(folder, 'opt/shop/compose.yaml'), 'utf8'), oldCompose)
      assert.ok(existsSync(join(folder, 'opt/shop/leftover.env')))
    }
    installDockerByHand(folder)
    await expectSuccess(bench.deploy(old))

    assert.is((await bench.deploy(renderAppLab(withSetting('# embedded: refuse')))).exit, 3)
    assertOldRuns()
    assert.is((await bench.deploy(renderAppLab(withSetting('workers 2'), failsAfterwards))).exit, 3)
    assertOldRuns()

    await expectSuccess(bench.deploy(renderAppLab(withSetting('workers 2'))))
    assert.equal([listRunning(folder), readSetting(folder)], [running, 'workers 2\n'])
    assert.not.ok(existsSync(join(folder, 'opt/shop/leftover.env')))

    await expectSuccess(bench.deploy(old))
    assertOldRuns()
    assert.not.ok(existsSync(join(folder, 'var/lib/quorate/apps/shop')))
    assert.not.ok(wasDatabaseStopped(folder))
  }))

test('an item that fails to take a project back leaves it to the application, as does a rename that fails', () =>
  withDeployedApps(renderAppLab(), async (bench, folder) => {
    const probe = [{ title: 'fails', run: ['false'], withinSeconds: 1 }]
    const broken = recipe('/srv/store', { probe })
    assert.is((await bench.deploy(renderAppLab(broken))).exit, 3)
    assert.equal(listRunning(folder), running)

    const renamed = {
      ...withoutShop,
      'services/apps.yaml': 'store: { hosts: [docker], project: shop, path: /opt/shop }\n',
      'apps/store/compose.yaml': shopCompose,
      'apps/store/web.conf': 'workers 2\n',
    }
    assert.is((await bench.deploy(renderAppLab(renamed, failsAfterwards))).exit, 3)
    assert.equal([listRunning(folder), readSetting(folder)], [running, 'workers 1\n'])
    await expectSuccess(bench.deploy(renderAppLab(renamed)))
    assert.equal([listRunning(folder), readSetting(folder)], [running, 'workers 2\n'])
    assert.not.ok(wasDatabaseStopped(folder))
  }))

test.run()
