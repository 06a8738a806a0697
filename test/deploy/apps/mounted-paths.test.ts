/** What containers and Docker do to the paths of an application's files. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderAppLab, withDeployedApps } from '../../deployment/labs/app-lab.ts'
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

    mkdirSync(join(home, 'also/empty'), { recursive: true })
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

test.run()
