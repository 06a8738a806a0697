import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { quorumCellsRenderer, splitIntoCells, generateSyntheticLab } from '../../scripts/lib/bench/synthetic-labs.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { computeIndependentHostCells } from '../../scripts/lib/rollout/ordering/cells.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { buildPlannerModel } from '../../scripts/lib/rollout/planner-model.ts'

const registry = [...renderers, quorumCellsRenderer]

function rendered(hosts: number, shape: 'cells' | 'one-vpn', edition: 0 | 1) {
  const { lab, problems } = parseAndValidateLab(generateSyntheticLab({ hosts, shape, edition }), 'lab', registry)
  assert.equal(problems, [])
  if (lab === null) throw new Error('there is no lab')
  const { rendering, findings } = renderLab(lab, registry, {})
  assert.equal(findings, [])
  return rendering
}

test('3 to 400 hosts are split into cells of 3 to 9 hosts', () => {
  for (let hosts = 3; hosts <= 400; hosts += 1) {
    const made = splitIntoCells(hosts)
    assert.is(new Set(made.flatMap((cell) => cell.hosts)).size, hosts)
    assert.ok(
      made.every((cell) => cell.hosts.length >= 3 && cell.hosts.length <= 9),
      `${hosts}: ${made.map((cell) => cell.hosts.length).join(', ')}`,
    )
  }
})

test('the same options generate the same files', () => {
  const question = { hosts: 30, shape: 'cells', edition: 0 } as const
  assert.equal(generateSyntheticLab(question), generateSyntheticLab(question))
})

test('the planner finds the generated cells, and treats all hosts of one VPN as one cell', () => {
  const apart = rendered(30, 'cells', 0)
  const found = computeIndependentHostCells(buildPlannerModel(apart, apart))
  const expected = splitIntoCells(30).flatMap(({ hosts }) => hosts.map((host) => [host, hosts[0]]))
  assert.equal(
    expected.map(([host = '']) => [host, found.findCell(host)]),
    expected,
  )
  const together = rendered(30, 'one-vpn', 0)
  const one = computeIndependentHostCells(buildPlannerModel(together, together))
  assert.is(new Set(Object.keys(together.hosts).map((host) => one.findCell(host))).size, 1)
})

test('each cell has its own quorum group, in both lab shapes', () => {
  for (const shape of ['cells', 'one-vpn'] as const) {
    const groups = Object.values(rendered(30, shape, 0).hosts).flatMap((bundle) => bundle.groups)
    const quorums = new Map(groups.filter(({ kind }) => kind === 'quorum').map((group) => [group.id, group]))
    assert.equal(
      [...quorums.values()].map(({ members }) => members.map(({ host }) => host)),
      splitIntoCells(30).map(({ hosts }) => hosts),
    )
  }
})

test('the second edition changes 12 files on each host, in one step per host that affects no group', () => {
  const [before, after] = [rendered(9, 'cells', 0), rendered(9, 'cells', 1)]
  const changes = listRenderedFileChanges(before, after)
  assert.is(changes.length, 9 * 12)
  const result = planRollout(before, after, changes, registry, { last: [] })
  if (result.kind !== 'rollout') throw new Error('it was refused')
  const steps = result.rollout.waves.flat()
  assert.is(steps.length, 9)
  assert.equal(
    steps.flatMap(({ groups }) => groups),
    [],
  )
})

test.run()
