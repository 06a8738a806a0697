/** The actions of a custom item cannot cost a quorum or a minimum, even if the item does not say what they interrupt. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { everydayLab, planEdit } from '../review/everyday-lab.ts'

const nodes = ['pve1', 'pve2', 'pve3']
const item = (keys: object) => ({ hosts: ['nodes'], layer: 'monitoring', files: ['/etc/tuning'], ...keys })
const labWith = (items: object, content = 'a\n') => ({
  ...everydayLab,
  'services/custom.yaml': items,
  'files/nodes/etc/tuning': content,
})

function planSteps(from: typeof everydayLab, to: typeof everydayLab) {
  const { result } = planEdit(from, to)
  if (result.kind !== 'rollout') throw new Error(JSON.stringify(result))
  return result.rollout.waves
}

/** Returns what each wave interrupts. */
function planWaves(from: typeof everydayLab, to: typeof everydayLab) {
  return planSteps(from, to).map((steps) => steps.flatMap(({ interrupts }) => interrupts))
}

function assertOneNodeAtATime(waves: readonly (readonly string[])[], member: string) {
  const down = waves.map((ids) => ids.filter((id) => id.startsWith(`${member}@`)))
  assert.equal(
    down.toSorted((a, b) => a.join().localeCompare(b.join())),
    nodes.map((node) => [`${member}@${node}`]),
  )
}

const restarts = [
  { unit: 'corosync.service', do: 'restart' },
  { run: ['systemctl', 'try-restart', 'corosync'] },
  { run: ['sh', '-c', 'systemctl stop corosync && systemctl start corosync'] },
]
for (const action of restarts)
  test(`corosync restarts on one node at a time with ${JSON.stringify(action)}`, () => {
    assertOneNodeAtATime(planWaves(everydayLab, labWith({ tuning: item({ onChange: [action] }) })), 'corosync')
  })

test('so it does when the item is removed', () => {
  assertOneNodeAtATime(planWaves(labWith({ tuning: item({ onRemove: [restarts[0]] }) }), everydayLab), 'corosync')
})

test("the unit of another item counts against that item's minimum", () => {
  const onChange = [{ unit: 'cache.service', do: 'restart' }]
  const probe = [{ title: 'it runs', run: ['systemctl', 'is-active', 'cache.service'] }]
  const items = { cache: item({ files: ['/etc/cache'], onChange, probe, minimum: 2 }), tuning: item({ onChange }) }
  const lab = (content: string) => ({ ...labWith(items, content), 'files/nodes/etc/cache': 'a\n' })
  assertOneNodeAtATime(planWaves(lab('a\n'), lab('b\n')), 'custom.cache')
})

test('starting the unit, or restarting another one, interrupts nothing', () => {
  const onChange = [
    { unit: 'corosync.service', do: 'start' },
    { unit: 'cron.service', do: 'restart' },
  ]
  assert.equal(planWaves(everydayLab, labWith({ tuning: item({ onChange }) })).flat(), [])
})

const unknownActions = [
  { unit: 'pve-cluster.service', do: 'restart' },
  { unit: 'networking.service', do: 'restart' },
  { unit: 'nftables.service', do: 'reload' },
  { run: ['ifreload', '-a'] },
  { run: ['service', 'corosync', 'restart'] },
  { run: ['reboot'] },
  { run: ['systemctl', 'reboot'] },
  { run: ['systemctl', 'restart', 'pve-*'] },
  { run: ['systemctl', 'isolate', 'rescue'] },
  { run: ['/usr/local/bin/tune'] },
  { run: ['sh', '-c', 'systemctl restart cron && /usr/local/bin/tune'] },
]
for (const action of unknownActions)
  test(`${JSON.stringify(action)} runs on one node at a time, between checks of the quorum`, () => {
    const lab = labWith({ tuning: item({ onChange: [action], onRemove: [action] }) })
    for (const waves of [planSteps(everydayLab, lab), planSteps(lab, everydayLab)])
      assert.equal(
        waves.map((steps) => steps.map(({ gate, whole, interrupts }) => ({ gate, whole, interrupts }))),
        nodes.map(() => [{ gate: ['corosync'], whole: ['corosync'], interrupts: [] }]),
      )
  })

test('an ordinary unit restarts on all nodes at once', () => {
  const onChange = [
    { run: ['systemctl', 'daemon-reload'] },
    { run: ['sh', '-c', 'systemctl enable --now cron; systemctl try-restart cron'] },
    { unit: 'nftables.service', do: 'enable' },
    { unit: 'cron.service', do: 'restart' },
  ]
  const waves = planSteps(everydayLab, labWith({ tuning: item({ onChange }) }))
  assert.equal(
    waves.map((steps) => steps.map(({ gate }) => gate)),
    [[[], [], []]],
  )
})

test.run()
