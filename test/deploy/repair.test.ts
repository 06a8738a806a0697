/** Whole deployments to simulated hosts on which a service is down. engine/down-members.test.ts has the gate's rules. */
import { writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { hostFilePath, readHostFile, startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { renderSmallLab, webRenderer, type WebServiceSettings } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const hosts = ['n1', 'n2', 'n3', 'n4']
const broken = { asks: 'missing.service' }
const render = (body: string, byHost: Record<string, Partial<WebServiceSettings>> = {}) =>
  renderSmallLab({ body }, byHost, hosts)
const bodies = (bench: TestBench) => hosts.map((host) => readHostFile(bench, host).trim()).join()
const activated = ({ events }: TestBench) =>
  events.flatMap((event) => (event.kind === 'phase' && event.phase === 'activated' ? event.hosts : [])).join()

const withDown = (down: readonly string[], use: (bench: TestBench) => Promise<void>) =>
  useAndClose(startDeployedBench(render('one'), 20, [webRenderer]), (bench) => {
    for (const host of down)
      writeFileSync(hostFilePath(bench, host, 'run/sim/units/web.service'), 'ActiveState=failed\n')
    return use(bench)
  })

test('a reviewed change repairs the members that are down, and then changes the others', () =>
  withDown(['n3', 'n4'], async (bench) => {
    const { rollout, warnings = [] } = await bench.deploy(render('two'), { apply: false })
    assert.equal(
      warnings.map((text) => text.split(':')[0]),
      ['web@n3 was down before this run', 'web@n4 was down before this run'],
    )

    await expectSuccess(bench.deploy(render('two'), { reviewed: rollout }))
    assert.equal([activated(bench), bodies(bench)], ['n3,n4,n1,n2', 'two,two,two,two'])
  }))

test('a member that stays down does not block the repair of another, but keeps the change from the healthy ones', () =>
  withDown(['n3', 'n4'], async (bench) => {
    const { exit, failure } = await bench.deploy(render('two', { n3: broken }))
    assert.equal([exit, activated(bench), bodies(bench)], [4, 'n3,n4,n3', 'one,one,one,two'])
    assert.match(failure?.where ?? '', 'web on n3')

    const again = await bench.deploy(render('two', { n3: broken }))
    assert.equal([again.exit, bodies(bench)], [3, 'one,one,one,two'])
  }))

test('a repair is not rolled back if a later step fails, and the correction then deploys', () =>
  withDown(['n3', 'n4'], async (bench) => {
    const { exit, failure } = await bench.deploy(render('two', { n4: broken }))
    assert.equal([exit, bodies(bench)], [4, 'one,one,two,one'])
    assert.match(
      failure?.now ?? '',
      'step 1 remains applied: a rollback would restore the state in which web@n3 was down',
    )

    await expectSuccess(bench.deploy(render('two')))
    assert.is(bodies(bench), 'two,two,two,two')
  }))

test('a member that is down does not keep other steps from being rolled back', () =>
  withDown(['n4'], async (bench) => {
    const { exit } = await bench.deploy(render('two', { n2: broken, n4: { body: 'one' } }))
    assert.equal([exit, activated(bench), bodies(bench)], [3, 'n1,n2,n1', 'one,one,one,one'])
  }))

test('the advice to accept the outage works', () =>
  withDown(['n3', 'n4'], async (bench) => {
    const target = render('one', { n1: { body: 'two' } })
    assert.match((await bench.deploy(target)).failure?.next ?? '', '--accept-outage web')
    await expectSuccess(bench.deploy(target, { acceptOutage: ['web'] }))
    assert.is(bodies(bench), 'two,one,one,one')
  }))

test.run()
