/** An application gives its port to a proxy whose network it joins, on the test double of Docker. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { expectSuccess } from '../tools/succeeded.ts'
import { renderAppLab, shopCompose, withDeployedApps } from './labs/app-lab.ts'
import { listContainers, listDockerEvents, setImageTraits } from './simulated-docker.ts'

const listRunning = (folder: string) => listContainers(folder).map(({ image, state }) => `${image} ${state}`)
const shopRunning = ['shop/db:1.0 running', 'shop/web:1.0 running']

test('a new proxy takes the port of an application that joins its network, and returns it if either fails', () =>
  withDeployedApps(renderAppLab(), async (bench, folder) => {
    const withProxy = (proxyTag: string, webTag: string) => {
      const proxy = { image: `edge/proxy:${proxyTag}`, ports: ['8080:80'], networks: ['edge'] }
      const shop = shopCompose.replace("ports: ['8080:80']", 'networks: [edge]').replace('web:1.0', `web:${webTag}`)
      return renderAppLab({
        'services/apps.yaml': 'shop: { hosts: [docker] }\nproxy: { hosts: [docker] }\n',
        'apps/proxy/compose.yaml': JSON.stringify({ services: { proxy }, networks: { edge: { name: 'edge' } } }),
        'apps/shop/compose.yaml': `${shop}networks:\n  edge: { external: true }\n`,
      })
    }
    for (const image of ['edge/proxy:bad', 'shop/web:bad']) setImageTraits(folder, image, 'crashes')
    for (const broken of [withProxy('bad', '1.0'), withProxy('1.0', 'bad')]) {
      const { exit, failure } = await bench.deploy(broken)
      assert.is(exit, 3, JSON.stringify(failure))
      assert.equal(listRunning(folder), shopRunning)
    }
    // The double does not refuse a port that is taken.
    const events = listDockerEvents(folder).filter((event) => /^(?:stop shop-web|start proxy)/.test(event))
    assert.equal(events.slice(0, 2), ['stop shop-web-1', 'start proxy-proxy-1'])

    // The failed update has stopped the database, and the handover alone must not.
    const earlier = listDockerEvents(folder).length
    await expectSuccess(bench.deploy(withProxy('1.0', '1.0')))
    assert.equal(listRunning(folder), ['edge/proxy:1.0 running', ...shopRunning])
    assert.not.ok(listDockerEvents(folder).slice(earlier).includes('stop shop-db-1'))
  }))

test.run()
