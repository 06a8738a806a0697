/** A backend that worked before a deployment to simulated hosts works after it. */
import { rmSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import { hostFilePath, readHostFile, type TestBench } from '../../deployment/bench.ts'
import { interceptMessages } from '../../deployment/intercept-messages.ts'
import { withFailingProbe } from '../../deployment/labs/small-lab.ts'
import { app, assertEnding, assertRolledBack, edit, onActivation, proxy, render, scenario, setServers } from './lab.ts'

const readProxyConfig = (bench: TestBench) => readHostFile(bench, 'pve1', '/etc/haproxy/haproxy.cfg')

/** The step takes the site down, but the proxy notices that only at its next check. */
const breakSiteLate = (bench: TestBench) =>
  onActivation(
    () => bench.lab.clock.after(3900, () => setServers(bench, 'UP L4TOUT', 3000)),
    () => setServers(bench, ''),
  )

scenario(
  'a mistyped port is rolled back with the rest of its commit, and the revert has nothing to do',
  async (bench) => {
    const before = readProxyConfig(bench)
    setServers(bench, 'DOWN L4CON', 300)
    const outcome = await bench.deployOnce(render(proxy({ site: 300, files: 8080 }), edit('shop')), {})

    assertRolledBack(outcome, /"site" of haproxy on pve1 .*wiki at 192\.0\.2\.110:300: connection refused/)
    assert.equal([readProxyConfig(bench), readHostFile(bench, 'shop', '/etc/app')], [before, 'one\n'])
    assert.equal((await bench.deploy(render())).steps, [])
  },
)

scenario('a backend that is new or was down fails nothing, and an idle run asks nothing', async (bench) => {
  setServers(bench, 'DOWN L4CON', 8080, 8081, 9000)
  const target = render(proxy({ site: 3000, files: 8081, blog: 9000 }))
  assertEnding(await bench.deployOnce(target, {}), 0)

  const verbs = new Set<string>()
  const connect = interceptMessages(bench.connect, ({ verb }, send) => {
    verbs.add(verb)
    return send()
  })
  assertEnding(await bench.deployOnce(target, { connect }), 0)
  assert.equal([verbs.has('inspect'), verbs.has('probe')], [true, false])
})

scenario('one commit can move a service and its backend to another port', async (bench) => {
  setServers(bench, 'DOWN L4CON', 3001)
  const move = onActivation((hosts) => hosts.includes('wiki') && setServers(bench, 'DOWN L4CON', 3000))
  const target = render(proxy({ site: 3001, files: 8080 }), edit('wiki'), { 'services/custom.yaml': app('names') })

  assertEnding(await bench.deployOnce(target, move), 0)
  assert.match(readProxyConfig(bench), '192.0.2.110:3001')
})

scenario('a renamed backend counts, but neither a removed one nor a removed proxy', async (bench) => {
  setServers(bench, 'DOWN L4CON', 300)
  assertRolledBack(await bench.deployOnce(render(proxy({ www: 300 })), {}), /"www"/)

  assertEnding(await bench.deployOnce(render(proxy({ site: 3000 })), {}), 0)
  assertEnding(await bench.deployOnce(render({ 'services/haproxy.yaml': null }), {}), 0)
})

scenario('with "needed: true" the step itself fails', async (bench) => {
  setServers(bench, 'DOWN L4CON', 300)
  const outcome = await bench.deployOnce(render(proxy({ www: 300 }, true)), {})
  assertEnding(outcome, 3)
  assert.is(outcome.failure?.code, 'group-unhealthy')
})

scenario("another host's step counts, even if the proxy notices late", async (bench) => {
  assertRolledBack(await bench.deployOnce(render(edit('shop')), breakSiteLate(bench)), /"site".*timed out/)
  assert.is(readHostFile(bench, 'shop', '/etc/app'), 'one\n')
})

scenario("in the access layer, a step for the lab's own files waits for the proxy's next check", async (bench) => {
  const target = render({ 'services/custom.yaml': app('access') }, edit('wiki'))
  assertRolledBack(await bench.deployOnce(target, breakSiteLate(bench)), /"site"/)
})

scenario('backends that fail one after the other and recover in time cause no rollback', async (bench) => {
  const { clock } = bench.lab
  const outages = onActivation(() => {
    setServers(bench, 'DOWN L4CON', 8080)
    clock.after(20_000, () => setServers(bench, 'DOWN L4CON', 3000))
  })
  assertEnding(await bench.deployOnce(render(edit('shop')), outages), 0)
  assert.is(readHostFile(bench, 'shop', '/etc/app'), 'two\n')
})

scenario('neither an unchecked server nor a proxy that cannot be asked is healthy', async (bench) => {
  const unchecked = onActivation(
    () => setServers(bench, 'UP', 3000),
    () => setServers(bench, ''),
  )
  assertRolledBack(await bench.deployOnce(render(edit('wiki')), unchecked), /does not say whether the backend "site"/)

  const stop = onActivation(() => rmSync(hostFilePath(bench, 'pve1', 'run/sim/loaded/haproxy')))
  const outcome = await bench.deployOnce(render(edit('wiki')), stop)
  assertEnding(outcome, 4, 'backend files unknown', 'backend site unknown')
})

scenario('with --keep, the change stays and the run exits with 4', async (bench) => {
  setServers(bench, 'DOWN L4CON', 300)
  assertEnding(await bench.deployOnce(render(proxy({ site: 300 })), { keep: true }), 4, 'backend site down')
  assert.match(readProxyConfig(bench), /192\.0\.2\.110:300\b/)

  assertEnding(await bench.deploy(render()), 0)
})

scenario('a failed step whose rollback leaves a backend down exits with 4', async (bench) => {
  const fail = onActivation(() => setServers(bench, 'DOWN L7STS', 3000))
  const outcome = await bench.deployOnce(withFailingProbe(render(edit('wiki')), 'custom'), fail)
  assertEnding(outcome, 4, 'backend site down')
  assert.match(formatDeploymentOutcome(outcome, true), /not working now:\n.*wrong HTTP status\)\n +next {2}.*\n$/)
})

test.run()
