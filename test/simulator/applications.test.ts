/** Simulated hosts run the deployed program of the service "apps" against the test double of Docker. */
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderAppLab, shopCompose, withAppHosts, withDeployedApps, withoutShop } from '../deployment/labs/app-lab.ts'
import { listContainers, runOnSimulatedHost, setImageTraits } from '../deployment/simulated-docker.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const listStates = (folder: string) => listContainers(folder).map(({ name, state }) => `${name} ${state}`)

test('an application is created, changed, started at boot and removed', () =>
  withDeployedApps(renderAppLab(), async (bench, folder) => {
    const running = ['shop-db-1 running', 'shop-web-1 running']
    assert.equal(listStates(folder), running)

    const before = listContainers(folder)
    await expectSuccess(bench.deploy(renderAppLab({ 'apps/shop/web.conf': 'workers 2\n' })))
    const kept = listContainers(folder).filter(({ id }) => before.some((each) => each.id === id))
    assert.equal(
      kept.map(({ service }) => service),
      ['db'],
    )

    await bench.lab.node('docker').kill()
    assert.throws(() => listContainers(folder), /Cannot connect to the Docker daemon/)
    await bench.lab.node('docker').boot()
    assert.equal(listStates(folder), running)

    await expectSuccess(bench.deploy(renderAppLab(withoutShop)))
    assert.equal(listStates(folder), [])
    assert.is(runOnSimulatedHost(folder, ['docker', 'volume', 'ls', '--quiet']), 'shop_data\n')
  }))

test('a file that replaces an edit on the host reaches the container, although the lab has not changed', () =>
  withDeployedApps(renderAppLab(), async (bench, folder) => {
    const before = listContainers(folder)
    appendFileSync(join(folder, 'opt/shop/web.conf'), 'workers 99\n')
    await expectSuccess(bench.deploy(renderAppLab(), { override: ['docker:/opt/shop/web.conf'] }))
    const replaced = listContainers(folder).filter(({ id }) => before.every((each) => each.id !== id))
    assert.equal(
      replaced.map(({ service }) => service),
      ['web'],
    )
  }))

test('the container that a failed first attempt has left does not excuse the second attempt', () =>
  withAppHosts(renderAppLab(), async (bench, folder) => {
    const image = /image: (\S+)/.exec(shopCompose)![1]!
    setImageTraits(folder, image, 'crashes', 'volume /rows')
    for (const workers of [1, 2]) {
      const lab = renderAppLab({ 'apps/shop/web.conf': `workers ${workers}\n` })
      assert.is((await bench.deploy(lab)).exit, 3)
      assert.match(listStates(folder).join(), /^stopped-\S+ exited$/)
    }
  }))

test.run()
