/** What containers and Docker do to the paths of an application's files. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderAppLab, withDeployedApps, withoutShop } from '../../deployment/labs/app-lab.ts'
import { listContainers } from '../../deployment/simulated-docker.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const asFolder = renderAppLab({ 'apps/shop/pages/home/index.html': 'in a folder\n' })
const asFile = renderAppLab({ 'apps/shop/pages/home': 'a file\n' })

test('a folder with files is refused in the place of a file, and an emptied one stays until a file replaces it', () =>
  withDeployedApps(asFolder, async (bench, folder) => {
    const home = join(folder, 'opt/shop/pages/home')
    assertFailure((await bench.deploy(asFile, { apply: false })).failure, 'path-is-folder', ['/opt/shop/pages/home'])

    await expectSuccess(bench.deploy(renderAppLab()))
    assert.ok(existsSync(home), 'a container may still mount it')

    mkdirSync(join(home, 'also/empty'), { recursive: true, mode: 0o755 })
    await expectSuccess(bench.deploy(asFile))
    assert.is(readFileSync(home, 'utf8'), 'a file\n')
  }))

test('a file that the application has rewritten can become initial, and keeps its content', () =>
  withDeployedApps(renderAppLab(), async (bench, folder) => {
    const file = join(folder, 'opt/shop/web.conf')
    writeFileSync(file, 'workers 7\n')
    const { failure } = await bench.deploy(renderAppLab(), { apply: false })
    assert.match(failure?.next ?? '', '"initial"')

    const entry = 'shop: { hosts: [docker], initial: [web.conf] }\n'
    await expectSuccess(bench.deploy(renderAppLab({ 'services/apps.yaml': entry })))
    assert.is(readFileSync(file, 'utf8'), 'workers 7\n')
  }))

test('an initial file replaces the folder that Docker has created for it, and reaches the container', () =>
  withDeployedApps(renderAppLab({ 'apps/shop/web.conf': null }), async (bench, folder) => {
    const file = join(folder, 'opt/shop/web.conf')
    mkdirSync(file, { recursive: true })
    const before = listContainers(folder).map(({ id }) => id)
    await expectSuccess(
      bench.deploy(renderAppLab({ 'services/apps.yaml': 'shop: { hosts: [docker], initial: [web.conf] }\n' })),
    )
    assert.is(readFileSync(file, 'utf8'), 'workers 1\n')
    assert.equal(
      listContainers(folder).flatMap(({ id, service }) => (before.includes(id) ? [] : service)),
      ['web'],
    )
  }))

test('a folder that the lab starts to describe stays when its last file goes', () => {
  const withItem = (keys: string, files = {}) =>
    renderAppLab({
      ...withoutShop,
      'services/custom.yaml': `board: { hosts: [docker], layer: monitoring, ${keys} }\n`,
      ...files,
    })
  const placeholder = withItem('files: [/srv/board/keep]', { 'files/docker/srv/board/keep': 'keep\n' })
  return withDeployedApps(placeholder, async (bench, folder) => {
    await expectSuccess(bench.deploy(withItem('directories: [{ path: /srv/board }]')))
    assert.equal(readdirSync(join(folder, 'srv/board')), [])
  })
})

test.run()
