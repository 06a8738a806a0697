/** An application that fails stops nothing else. On the test double of Docker. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { countsAsDeployed, type DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { withDeployedApps } from './labs/app-lab.ts'
import { composeOnEdge, hasMark, listRunning, proxyTo, renderApps } from './labs/many-apps.ts'
import { listDockerEvents, setImageTraits } from './simulated-docker.ts'

const describeLeftOut = ({ leftOut = [] }: DeployOutcome) => leftOut.map((each) => `${each.application} ${each.reason}`)
const readState = (folder: string, name: string) => readFileSync(join(folder, 'var/lib/quorate', name), 'utf8')

test('a failed update is left out until it is retried or reverted, and the others are deployed', () =>
  withDeployedApps(renderApps({ books: '1', mail: '1', wiki: '1' }), async (bench, folder) => {
    setImageTraits(folder, 'lab/mail:2', 'crashes')
    const commit = 'b'.repeat(40)
    const updated = renderApps({ books: '2', mail: '2', wiki: '2' })
    const first = await bench.deploy(updated, { commit })
    assert.equal([first.exit, describeLeftOut(first)], [4, ['mail failed']], JSON.stringify(first.failure))
    assert.equal(listRunning(folder), ['books:2', 'mail:1', 'wiki:2'])
    assert.ok(countsAsDeployed(first))
    assert.is((JSON.parse(readState(folder, 'deployed')) as { commit: string }).commit, commit)
    assert.not.match(readState(folder, 'manifest.json'), 'lab/mail:2')

    await bench.lab.node('docker').boot()
    const events = listDockerEvents(folder).length
    for (const apply of [false, true]) {
      const idle = await bench.deploy(updated, { commit, apply })
      assert.equal([idle.exit, idle.steps, describeLeftOut(idle)], [4, [], ['mail failed-before']])
      assert.is(countsAsDeployed(idle), apply)
    }
    assert.equal(listDockerEvents(folder).slice(events), [])

    // An edit of a file that stays does not block the other applications either.
    const compose = join(folder, 'opt/mail/compose.yaml')
    const deployed = readFileSync(compose)
    writeFileSync(compose, `${deployed.toString()}\n# edited\n`)
    const later = await bench.deploy(renderApps({ books: '3', mail: '2', wiki: '2' }))
    assert.equal([later.exit, listRunning(folder)], [4, ['books:3', 'mail:1', 'wiki:2']])
    writeFileSync(compose, deployed)

    const retried = await bench.deploy(renderApps({ books: '3', mail: '2', wiki: '2' }), { retriesApplications: true })
    assert.equal([retried.exit, describeLeftOut(retried)], [3, ['mail failed']])

    const reverted = await expectSuccess(bench.deploy(renderApps({ books: '3', mail: '1', wiki: '2' })))
    assert.equal([reverted.steps, hasMark(folder)], [[], false])
  }))

test('a failed pull holds only its application, and every run pulls again', () =>
  withDeployedApps(renderApps({ a: '1', b: '1', c: '1', d: '1' }), async (bench, folder) => {
    // The images of a and d are pulled one after the other.
    setImageTraits(folder, 'lab/a:2', 'missing')
    const updated = renderApps({ a: '2', b: '2', c: '2', d: '2' })
    const first = await bench.deploy(updated)
    assert.equal([first.exit, first.failure?.code, describeLeftOut(first)], [4, 'image-pull-failed', ['a held']])
    assert.equal([listRunning(folder), countsAsDeployed(first)], [['a:1', 'b:2', 'c:2', 'd:2'], true])

    await expectSuccess(bench.deploy(updated, { outerCommand: 'replace' }))

    setImageTraits(folder, 'lab/a:2')
    await expectSuccess(bench.deploy(updated))
    assert.equal([listRunning(folder), hasMark(folder)], [['a:2', 'b:2', 'c:2', 'd:2'], false])
  }))

test('a pull that fails again after the earlier steps holds its application too', () =>
  withDeployedApps(renderApps({ books: '1' }), async (bench, folder) => {
    writeFileSync(join(folder, 'run/sim/apt-offline'), '')
    const item = {
      'services/custom.yaml': 'route: { hosts: [docker], files: [/etc/route] }\n',
      'files/docker/etc/route': 'none\n',
    }
    const outcome = await bench.deploy(renderApps({ books: '2' }, item))
    assert.equal([outcome.exit, describeLeftOut(outcome), listRunning(folder)], [4, ['books held'], ['books:1']])
    assert.equal(
      outcome.steps.map(({ detail }) => detail),
      ['confirmed', 'left out'],
    )
  }))

test('an application that needs the network of a failed one is left out with it, also in later runs', () =>
  withDeployedApps(renderApps({ books: '1', wiki: '1' }), async (bench, folder) => {
    setImageTraits(folder, 'lab/edge:bad', 'crashes')
    const withEdge = (tag: string) =>
      renderApps(
        { books: '1', edge: tag, wiki: '2' },
        {
          'apps/edge/compose.yaml': composeOnEdge(`lab/edge:${tag}`, { name: 'edge' }),
          'apps/books/compose.yaml': composeOnEdge('lab/books:2', { external: true }),
        },
      )
    for (const reason of ['failed', 'failed-before']) {
      const { leftOut } = await bench.deploy(withEdge('bad'))
      assert.equal(
        leftOut?.map((each) => [each.reason, each.dependants]),
        [[reason, [{ part: 'apps.books', host: 'docker' }]]],
      )
      assert.equal(listRunning(folder), ['books:1', 'wiki:2'])
    }

    await expectSuccess(bench.deploy(withEdge('1')))
    assert.equal([listRunning(folder), hasMark(folder)], [['books:2', 'edge:1', 'wiki:2'], false])
  }))

const onPort = (tag: string, port: number) => ({
  'apps/shop/compose.yaml': JSON.stringify({ services: { main: { image: `lab/shop:${tag}`, ports: [`${port}:80`] } } }),
  ...proxyTo(port),
})

test('a proxy keeps the old port of an application that has failed to get a new one', () =>
  withDeployedApps(renderApps({ shop: '1', wiki: '1' }, onPort('1', 8080)), async (bench, folder) => {
    const readPort = () =>
      /192\.0\.2\.120:(\d+)/.exec(readFileSync(join(bench.lab.folder('pve1'), 'etc/haproxy/haproxy.cfg'), 'utf8'))?.[1]
    setImageTraits(folder, 'lab/shop:2', 'crashes')
    for (const wiki of ['2', '3']) {
      const outcome = await bench.deploy(renderApps({ shop: '2', wiki }, onPort('2', 8081)))
      assert.equal(
        outcome.leftOut?.[0]?.dependants,
        [{ part: 'haproxy', host: 'pve1' }],
        JSON.stringify(outcome.failure),
      )
      assert.equal(
        [countsAsDeployed(outcome), readPort(), listRunning(folder)],
        [true, '8080', ['shop:1', `wiki:${wiki}`]],
      )
    }

    await expectSuccess(bench.deploy(renderApps({ shop: '3', wiki: '3' }, onPort('3', 8081))))
    assert.is(readPort(), '8081')
  }))

test.run()
