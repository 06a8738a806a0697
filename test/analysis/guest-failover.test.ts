import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import {
  analyzeFailureScenarios,
  collectFailureFixes,
  type FailureImpact,
} from '../../scripts/lib/analysis/analyze-failures.ts'
import { formatFailureAnalysis } from '../../scripts/lib/review/text/failures-text.ts'
import { renderVariant, type VariantEdits } from './variant.ts'

interface Facts {
  /** The memory of pve1, pve2 and pve3, in MiB or GiB. */
  readonly nodes?: readonly (string | null)[]
  /** The memory of web1, an HA guest on pve1. */
  readonly takes?: string | null
  readonly ha?: string
  readonly storage?: string
  /** The `survives` requirement in the guest's own file. */
  readonly survives?: string
}

/** By default, all memory sizes are set and the nodes have enough capacity. */
async function labWith({
  nodes = ['16GiB', '16GiB', '16GiB'],
  takes = '4GiB',
  ha = 'resources: { web1: { storage: shared } }',
  storage = 'dir: /mnt/shared, shared: true',
  survives = '',
}: Facts) {
  const memory = (amount: string | null) => (amount === null ? '' : `memory: ${amount}\n`)
  const sized = nodes.flatMap((amount, index) =>
    amount === null ? [] : [[`nodes/pve${index + 1}.yaml`, [[/^id:/m, `${memory(amount)}id:`]]] as const],
  )
  const others = ['dns1', 'dns2'].map((name) => [
    `guests/${name}.yaml`,
    [[/^type:/m, 'memory: 512MiB\ntype:']] as const,
  ])
  const edits: VariantEdits = {
    ...(Object.fromEntries([...sized, ...others]) as VariantEdits),
    'guests/web1.yaml': `type: vm\nvmid: 110\nnode: pve1\n${memory(takes)}addresses: { services: 10.0.1.60 }\n${survives}`,
    'services/proxmox.yaml': `version: 9\nstorage:\n  shared: { ${storage}, content: [images] }\nha: { ${ha} }\n`,
  }
  const { lab, rendering, definition } = await renderVariant(edits)
  return { all: analyzeFailureScenarios(lab, rendering, renderers), located: definition.locate }
}

function findFailure(all: readonly FailureImpact[], name: string): FailureImpact {
  const found = all.find(({ hosts, carrier }) => (carrier ?? hosts.join(' ')) === name)
  if (found === undefined) throw new Error(`${name} does not fail`)
  return found
}

test('an HA guest fails over to another node, which counts as a pause instead of an outage', async () => {
  const { all } = await labWith({})
  const { outcome, restarts, groups, fixes } = findFailure(all, 'pve1')
  assert.equal(restarts, [{ guest: 'web1', from: 'pve1', to: 'pve2', runs: 'yes', fix: null }])
  assert.equal([outcome, fixes], ['pause', []])
  const { left, later, margin } = groups.find(({ group }) => group === 'guest@web1') ?? {}
  assert.equal([left, later, margin], [0, 1, -1])
  assert.is(findFailure(all, 'pve2').outcome, 'no-margin', 'a node without HA guests is not affected')
  assert.equal(findFailure(all, 'web1').outcome, 'outage', 'a guest that fails by itself is not started elsewhere')
})

test('a replicated guest fails over, and the report states the maximum data loss', async () => {
  const { all, located } = await labWith({ storage: 'zfspool: rpool/data', survives: 'survives: { node: 15m }\n' })
  const { outcome, restarts } = findFailure(all, 'pve1')
  assert.equal(restarts, [{ guest: 'web1', from: 'pve1', to: 'pve2', lossMinutes: 15, runs: 'yes', fix: null }])
  assert.is(outcome, 'pause')
  assert.match(
    formatFailureAnalysis(all, collectFailureFixes(all, located), 200),
    'web1 to pve2 in 3 min, losing up to 15 min',
  )
  assert.match(
    formatFailureAnalysis(all, collectFailureFixes(all, located), 200),
    /If pve1 fails, .* 3 min, .* up to 15 min of data/,
  )
})

interface Hindrance extends Facts {
  readonly runs: 'no' | 'unknown'
  readonly place: string
  readonly message: string
}

const hindrances: Readonly<Record<string, Hindrance>> = {
  'the target node has too little free memory': {
    nodes: ['16GiB', '6GiB', '16GiB'],
    runs: 'no',
    place: 'lab/nodes/pve2.yaml',
    message: 'web1 needs 4GiB of memory, but would fail over to pve2, which has only 3584MiB free',
  },
  "the target node's memory is not declared": {
    nodes: ['16GiB', null, '16GiB'],
    runs: 'unknown',
    place: 'lab/nodes/pve2.yaml',
    message: 'quorate cannot tell whether web1 fits on pve2, because the lab does not say how much memory pve2 has',
  },
  "the guest's memory is not declared": {
    takes: null,
    runs: 'unknown',
    place: 'lab/guests/web1.yaml',
    message: 'quorate cannot tell whether web1 fits on pve2, because the lab does not say how much memory web1 uses',
  },
  "the guest's disks are on the failed node": {
    storage: 'lvmthin: pve/data',
    runs: 'no',
    place: 'lab/services/proxmox.yaml',
    message: "web1 would fail over to pve2, which has no access to the guest's disks",
  },
  "the guest's storage is not declared": {
    ha: 'resources: { web1: {} }',
    runs: 'unknown',
    place: 'lab/services/proxmox.yaml',
    message:
      "quorate cannot tell whether pve2 can start web1, because the lab does not say which storage has the guest's disks",
  },
  'no other node may start the guest': {
    ha: 'resources: { web1: { storage: shared } }, placement: { home: { guests: [web1], nodes: { pve1: 1 }, only: true } }',
    runs: 'no',
    place: 'lab/services/proxmox.yaml',
    message: 'no other node is allowed to start web1',
  },
}

for (const [title, { runs, place, message, ...facts }] of Object.entries(hindrances)) {
  test(`the failover counts as an outage, with the line to fix, if ${title}`, async () => {
    const { all, located } = await labWith(facts)
    const { outcome, restarts } = findFailure(all, 'pve1')
    assert.equal([outcome, restarts.map((restart) => restart.runs)], ['outage', [runs]])
    const { failoverProblems } = collectFailureFixes(all, located)
    assert.equal([...new Set(failoverProblems.map((one) => `${one.file}: ${one.message}`))], [`${place}: ${message}`])
    assert.match(formatFailureAnalysis(all, collectFailureFixes(all, located), 200), message)
  })
}

test('a guest fails over to its preferred node', async () => {
  const placement = 'placement: { away: { guests: [web1], nodes: { pve1: 2, pve3: 1 } } }'
  const { all } = await labWith({ ha: `resources: { web1: { storage: shared } }, ${placement}` })
  assert.is(findFailure(all, 'pve1').restarts[0]?.to, 'pve3')
})

test('the guests of a failed node are spread over the remaining nodes', async () => {
  const { all } = await labWith({ ha: 'resources: { web1: { storage: shared }, dns1: { storage: shared } }' })
  const to = findFailure(all, 'pve1').restarts.map((restart) => `${restart.guest} to ${restart.to}`)
  assert.equal(to, ['dns1 to pve2', 'web1 to pve3'])
})

test('a node with an HA guest is fenced if it loses quorum, and another node starts the guest', async () => {
  const { all } = await labWith({})
  const cut = findFailure(all, 'tinc.cluster@pve1')
  assert.equal([cut.resets, cut.restarts.map(({ to }) => to)], [['pve1'], ['pve2']])
  assert.ok(cut.down.includes('net:services@dns1'), "the node's other guests go down too")
  const two = findFailure(all, 'pve2 pve3')
  assert.equal([two.resets, two.restarts], [['pve1'], []], 'no guest is started without quorum')
  assert.equal(findFailure(all, 'tinc.cluster@pve2').resets, [], 'a node without HA guests is not fenced')
})

test.run()
