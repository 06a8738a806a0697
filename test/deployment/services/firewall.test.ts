/**
 * Order of a firewall change within a rollout: ports open before all other steps and close after them. A simulated host
 * applies both.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { startTestBench } from '../bench.ts'
import { useAndClose } from '../../tools/closing.ts'
import { renderDebianLab } from '../../definition/base-labs.ts'

const firewall = (port: number) => ({
  'services/firewall.yaml': `hosts: [all]\nflows: { web: { from: [anywhere], to: [all], tcp: [${port}] } }\n`,
})
const page = (port: number) => ({
  'services/custom.yaml': 'web: { title: A page, hosts: [all], layer: interfaces, files: [/etc/page] }\n',
  'files/all/etc/page': `listens at ${port}\n`,
})

test('ports open before all other steps and close after them, on one host first', () => {
  const [before, after] = [80, 81].map((port) => renderDebianLab(3, { ...firewall(port), ...page(port) }))
  assert.ok(before && after)
  const planned = planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [] })
  const waves = planned.kind === 'rollout' ? planned.rollout.waves : []
  assert.equal(
    waves.map((wave) => wave.map(({ part, writes, ways }) => `${part}@${writes[0]?.host}: ${ways.length} ways in`)),
    [
      ['n1', 'n2', 'n3'].map((host) => `firewall.open@${host}: 0 ways in`),
      ['custom.web@n1: 1 ways in'],
      ['n2', 'n3'].map((host) => `custom.web@${host}: 1 ways in`),
      ['firewall.shut@n1: 1 ways in'],
      ['n2', 'n3'].map((host) => `firewall.shut@${host}: 1 ways in`),
    ],
  )
})

test('a firewall can be added to a host, changed and removed', () =>
  useAndClose(startTestBench(renderDebianLab(1, firewall(80)), 20, renderers), async (bench) => {
    const rules = () => readFileSync(join(bench.lab.folder('n1'), 'run/sim/nft'), 'utf8').match(/^.*"web"$/gm)
    for (const port of [80, 81]) {
      const { exit, failure } = await bench.deploy(renderDebianLab(1, firewall(port)))
      assert.is(exit, 0, JSON.stringify(failure))
      const rule = `tcp dport { ${port} } accept comment "web"`
      const published = `meta l4proto tcp ct original proto-dst ${port} accept comment "web"`
      assert.equal(rules(), [`    ${rule}`, rule, `    ${published}`, published])
    }
    const { exit, failure } = await bench.deploy(renderDebianLab(1, {}))
    assert.is(exit, 0, JSON.stringify(failure))
    assert.is(rules(), null)
  }))

test.run()
