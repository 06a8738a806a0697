/** The impact of a failed link between two nodes that can both still reach the other nodes. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { analyzeFailureScenarios, collectFailureFixes } from '../../scripts/lib/analysis/analyze-failures.ts'
import { renderVariant, type VariantEdits } from './variant.ts'

const port = /port: 655/

async function lines(edits: VariantEdits = {}) {
  const { lab, rendering, definition } = await renderVariant(edits)
  const all = analyzeFailureScenarios(lab, rendering, renderers, ['line'])
  const found = all.map(({ hosts, groups }) => [
    hosts.join('-'),
    ...groups.map(({ group, left }) => `${group} ${left}`),
  ])
  return {
    found,
    fixes: collectFailureFixes(all, definition.locate).linkProblems.map(
      ({ file, line, help }) => `${file}:${line} ${help}`,
    ),
  }
}

const pairs = ['pve1-pve2', 'pve1-pve3', 'pve2-pve3']

test('without detours, a failed link between any two nodes costs one vote', async () => {
  const { found, fixes } = await lines()
  assert.equal(
    found,
    pairs.map((pair) => [pair, 'corosync 2']),
  )
  assert.equal(fixes, ['lab/services/tinc.yaml:4 set  detours: true  for this VPN'])
})

test('with detours on at least one corosync link, a failed link costs no vote', async () => {
  const whole = pairs.map((pair) => [pair])
  const detours = { 'services/tinc.yaml': [[port, 'port: 655\n    detours: true']] } as const
  assert.equal(await lines(detours), { found: whole, fixes: [] })
  const both = { 'services/corosync.yaml': [['[cluster]', '[public, cluster]']] } as const
  assert.equal((await lines({ ...detours, ...both })).found, whole)
  assert.equal((await lines(both)).fixes.length, 1, 'both corosync links use the failed connection')
})

test('detours do not count if PingInterval is too long', async () => {
  const slow = 'port: 655\n    detours: true\n    options: { PingInterval: 60 }'
  assert.equal((await lines({ 'services/tinc.yaml': [[port, slow]] })).fixes.length, 1)
})

test.run()
