import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { buildFileDiffs } from '../../scripts/lib/bundle/diff.ts'
import { emptyLabDesiredState } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { rolloutMermaidDiagram } from '../../scripts/lib/review/markdown/mermaid.ts'
import type { LineCountLookup } from '../../scripts/lib/review/rollout-rows.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { formatTextTable } from '../../scripts/lib/review/text/text-table.ts'
import { planChange, expectRollout, threeNodeGroups, threeNodeRendering } from '../rollout/lab.ts'
import { sketchRendering, type PartSketch } from '../rollout/sketch.ts'
import { assertGolden } from '../tools/golden.ts'
import { renderLabSources } from '../definition/valid-lab.ts'
import { renderExample, renderWithFingerprint } from './labs.ts'

const options = { columns: 120, from: 'a1b2c3d', to: '9e8d7c6', lines: () => 2, verbose: true }

/** Masks the digest, which changes with every edit of the configuration. */
function maskDigest(text: string): string {
  return text.replace(/^rollout [0-9a-f]{8}/m, 'rollout DIGEST')
}

const golden = (name: string, text: string) => assertGolden(`review/golden/rollout-${name}`, text)

test('a plan shows every step with its votes, and marks the steps with none to spare', async () => {
  const next = threeNodeRendering({ keepalived: 'new', interfaces: 'new', 'tinc.cluster': 'new' })
  const plan = planChange(threeNodeRendering(), next, { last: ['pve1'] })
  golden('plan.txt', maskDigest(formatRolloutPlan(plan, options)))
})

test('a plan wraps to 80 columns without losing text', async () => {
  const plan = planChange(threeNodeRendering(), threeNodeRendering({ interfaces: 'new' }))
  const text = formatRolloutPlan(plan, { ...options, columns: 80 })
  golden('narrow.txt', maskDigest(text))
  assert.ok(text.split('\n').every((line) => line.length <= 80))
})

test('a refusal names the step, the group, its remaining votes and the possible fixes', async () => {
  const nodes = ['pve1', 'pve2']
  const side = (files: string) =>
    sketchRendering(
      nodes.flatMap((host): PartSketch[] => [
        { host, part: 'interfaces', layer: 7 },
        { host, part: 'tinc.cluster', layer: 4, files, effect: { interrupts: [`tinc.cluster@${host}`] } },
        { host, part: 'corosync', layer: 8, reach: 'cluster' },
      ]),
      threeNodeGroups(nodes).filter((group) => group.id !== 'keepalived.services'),
    )
  const plan = planChange(side('old'), side('new'))
  assert.is(plan.kind, 'refused')
  golden('refusal.txt', formatRolloutPlan(plan, options))
  const accepted = planChange(side('old'), side('new'), { acceptOutage: ['corosync'] })
  assert.match(
    formatRolloutPlan(accepted, options),
    /NOT safe \(outage accepted\): step 1 reduces corosync from 2 to 1 \(needs 2\)/,
  )
})

test('an empty plan prints a single sentence', () => {
  assert.is(
    formatRolloutPlan(planChange(threeNodeRendering(), threeNodeRendering()), options),
    'nothing to roll out: no files change on any host\n',
  )
})

test('300 hosts with the same change share one line', () => {
  const names = Array.from({ length: 300 }, (_, index) => `host${String(index).padStart(3, '0')}`)
  const side = (files: string) => sketchRendering(names.map((host) => ({ host, part: 'motd', files })))
  const text = formatRolloutPlan(planChange(side('old'), side('new')), options)
  assert.match(text, /^ 1–300 +300 hosts +motd ~2 lines +– +– +3 s$/m)
  assert.ok(text.split('\n').length < 10)
  assert.match(rolloutMermaidDiagram(expectRollout(side('old'), side('new'))), /1 and 299 more: motd on 300 hosts/)
})

test('text from a lab cannot end a line or move the cursor', () => {
  const acts = [{ run: ['true', 'a\n\u001b[2Jsafe: yes'] }]
  const side = (files: string) => sketchRendering([{ host: 'a', part: 'p', files, effect: { acts } }])
  const text = formatRolloutPlan(planChange(side('old'), side('new')), options)
  assert.not.match(text, /\u001b|^safe: yes/m)
})

test('the diagram has a box per wave, and escapes text from the lab', () => {
  const acts = [{ run: ['x"]; click s1 "javascript:1"<b>`'] }]
  const side = (files: string) => sketchRendering([{ host: 'a', part: 'p', files, effect: { acts } }])
  assert.is(
    rolloutMermaidDiagram(expectRollout(side('old'), side('new'))),
    [
      'flowchart LR',
      '  subgraph w1["wave 1"]',
      '    s1["1: p on a<br/>x#34;#93;#59; click s1 #34;javascript:1#34;#60;b#62;#96;"]',
      '  end',
      '',
    ].join('\n'),
  )
})

test('a table wraps its widest column, and breaks long paths after a slash', () => {
  const table = formatTextTable(['a', 'b'], [[['1'], ['/etc/some/where/far/below']]], 20)
  assert.is(table, ' a  b\n 1  /etc/some/where/\n    far/below\n')
})

function linesBetween(before: LabRendering, after: LabRendering): LineCountLookup {
  const diffs = buildFileDiffs(before, after, listRenderedFileChanges(before, after))
  return (change) => {
    const diff = diffs.find((each) => each.path === change.path && each.hosts.includes(change.host))
    return diff === undefined ? null : Math.max(diff.added, diff.removed)
  }
}

test("the plan for the example lab's first deployment matches its golden file", async () => {
  const after = await renderExample((text) => text)
  const before = emptyLabDesiredState(after.lab)
  const plan = planChange(before, after, {}, renderers)
  golden('example-from-nothing.txt', maskDigest(formatRolloutPlan(plan, { ...options, from: null, columns: 140 })))
})

test("a lower MTU on corosync's VPN changes one node at a time, with the jump host last", async () => {
  const before = await renderExample((text) => text)
  const after = await renderExample((text) => text.replace('mtu: 1400', 'mtu: 1380'))
  const plan = planChange(before, after, { last: ['pve1'] }, renderers)
  const lines = linesBetween(before, after)
  golden('example-mtu.txt', maskDigest(formatRolloutPlan(plan, { ...options, lines, columns: 140 })))
})

test('a new corosync token is written once, in a step that affects every node', async () => {
  const before = await renderExample((text) => text)
  const after = await renderExample((text) => text.replace('links: [cluster]', 'links: [cluster]\ntoken: 5000'))
  const plan = planChange(before, after, { last: ['pve1'] }, renderers)
  assert.equal(plan.kind === 'rollout' ? plan.rollout.waves.flat()[0]?.affects : [], ['pve1', 'pve2', 'pve3'])
  const lines = linesBetween(before, after)
  golden('example-token.txt', maskDigest(formatRolloutPlan(plan, { ...options, lines, columns: 140 })))
})

test("the plan for a new port on corosync's VPN matches its golden file", async () => {
  const before = await renderExample((text) => text)
  const after = await renderExample((text) => text.replace('port: 655', 'port: 700'))
  const plan = planChange(before, after, { last: ['pve1'] }, renderers)
  const lines = linesBetween(before, after)
  golden('example-port.txt', maskDigest(formatRolloutPlan(plan, { ...options, lines, columns: 140 })))
})

test("sshd's port moves in two commits, with both ports open in between, and not in one", async () => {
  const trio = readLabSourceFiles(new URL('../labs/trio', import.meta.url).pathname)
  const side = (port: string, listens: string) =>
    renderLabSources(
      trio.map(({ path, text }) => ({
        path,
        text: path.endsWith('10-lab.conf') ? `${text}${listens}` : text.replace('port: 22\n', `port: ${port}\n`),
      })),
    )
  const old = side('22', '')
  const both = side('[22, 2222]', 'Port 22\nPort 2222\n')
  const next = side('2222', 'Port 2222\n')
  for (const [name, before, after] of [
    ['port-beside.txt', old, both],
    ['port-only.txt', both, next],
    ['port-at-once.txt', old, next],
  ] as const) {
    const plan = planChange(before, after, {}, renderers)
    const text = formatRolloutPlan(plan, { ...options, lines: linesBetween(before, after) })
    golden(name, maskDigest(text))
  }
})

test('a new VRRP password stops the backups, changes the master, and then starts the backups', async () => {
  const sides = [await renderWithFingerprint('old'), await renderWithFingerprint('new')] as const
  const plan = planChange(...sides, { last: ['pve1'] }, renderers)
  const text = formatRolloutPlan(plan, { ...options, lines: linesBetween(...sides), columns: 140 })
  golden('example-password.txt', maskDigest(text))
})

test('a new tinc key reaches the peers first, and only its own host restarts', async () => {
  const same = (text: string) => text
  const sides = [
    await renderWithFingerprint('old', same, 'tinc.cluster.pve2'),
    await renderWithFingerprint('new', same, 'tinc.cluster.pve2'),
  ] as const
  const plan = planChange(...sides, { last: ['pve1'] }, renderers)
  const text = formatRolloutPlan(plan, { ...options, lines: linesBetween(...sides), columns: 140 })
  golden('example-key.txt', maskDigest(text))
})

test('a new router ID interrupts the virtual IP, and so needs --accept-outage', async () => {
  const sides = [
    await renderExample((text) => text),
    await renderExample((text) => text.replace('id: 10', 'id: 11')),
  ] as const
  const shown = (plan: ReturnType<typeof planChange>) =>
    maskDigest(formatRolloutPlan(plan, { ...options, lines: linesBetween(...sides), columns: 140 }))
  golden('example-router-id-refused.txt', shown(planChange(...sides, { last: ['pve1'] }, renderers)))
  const accepted = planChange(...sides, { last: ['pve1'], acceptOutage: ['keepalived.services'] }, renderers)
  golden('example-router-id.txt', shown(accepted))
})

test('a corosync link moves to new addresses under a new number, but not in place or with a second link', async () => {
  const duo = readLabSourceFiles(new URL('../labs/duo', import.meta.url).pathname)
  const edit = (file: string, from: string, to: string) => (source: LabSourceFile) =>
    source.path === file ? { ...source, text: source.text.replace(from, to) } : source
  const moved = duo
    .map(edit('nodes/left.yaml', 'address: 192.0.2.11/24', 'address: [192.0.2.111/24, 192.0.2.11/24]'))
    .map(edit('services/corosync.yaml', 'number: 2', 'number: 3'))
  const sides = [renderLabSources(duo), renderLabSources(moved)] as const
  const plan = planChange(...sides, { last: [] }, renderers)
  const text = formatRolloutPlan(plan, { ...options, lines: linesBetween(...sides), columns: 140 })
  golden('corosync-link.txt', maskDigest(text))
  const inPlace = duo.map(edit('nodes/left.yaml', '192.0.2.11/24', '192.0.2.111/24'))
  const refusal = planChange(sides[0], renderLabSources(inPlace), { last: [] }, renderers)
  golden('corosync-address-refused.txt', formatRolloutPlan(refusal, options))
  const both = moved.map(edit('nodes/left.yaml', 'address: 10.5.0.11/24', 'address: 10.5.0.111/24'))
  const two = planChange(sides[0], renderLabSources(both), { last: [] }, renderers)
  golden('corosync-two-links-refused.txt', formatRolloutPlan(two, options))
})

test('the plans for two nodes, with and without a quorum device, match their golden files', async () => {
  const duo = readLabSourceFiles(new URL('../labs/duo', import.meta.url).pathname)
  const after = renderLabSources(duo)
  const first = planChange(emptyLabDesiredState(after.lab), after, {}, renderers)
  golden('duo-from-nothing.txt', maskDigest(formatRolloutPlan(first, { ...options, from: null, columns: 140 })))
  const mtu = (sources: readonly LabSourceFile[]) =>
    renderLabSources(
      sources.map((each) => ({
        ...each,
        text: each.text.replace('title: The switch', 'title: The switch\n  mtu: 1400'),
      })),
    )
  const plan = planChange(after, mtu(duo), {}, renderers)
  const lines = linesBetween(after, mtu(duo))
  golden('duo-interface.txt', maskDigest(formatRolloutPlan(plan, { ...options, lines, columns: 140 })))
  const alone = duo.map((each) => ({ ...each, text: each.text.replace(/device:[^]*/, '') }))
  const refused = planChange(renderLabSources(alone), mtu(alone), {}, renderers)
  golden('duo-without-device.txt', formatRolloutPlan(refused, options))
  const removed = planChange(after, renderLabSources(alone), {}, renderers)
  golden('duo-device-goes.txt', formatRolloutPlan(removed, options))
})

test('a node joins a Proxmox VE cluster after its VPN is up, and leaves before its VPN is removed', async () => {
  const three = readLabSourceFiles(new URL('../../docs/examples/demo', import.meta.url).pathname)
  const node = three.find(({ path }) => path === 'nodes/pve3.yaml') ?? { path: '', text: '' }
  const fourth = node.text
    .replace('id: 3', 'id: 4')
    .replaceAll(/\.13\b/g, '.14')
    .replaceAll('::13', '::14')
  const four = [...three, { path: 'nodes/pve4.yaml', text: fourth }]
  const sides = [renderLabSources(three), renderLabSources(four)] as const
  const shown = { ...options, lines: linesBetween(...sides), columns: 140 }
  const joins = planChange(...sides, { last: ['pve1'] }, renderers)
  golden('pve-joins.txt', maskDigest(formatRolloutPlan(joins, shown)))
  const leaves = planChange(sides[1], sides[0], { last: ['pve1'] }, renderers)
  golden('pve-leaves.txt', maskDigest(formatRolloutPlan(leaves, shown)))
})

test('the plans for adding and removing a fourth Debian node match their golden files', async () => {
  const three = readLabSourceFiles(new URL('../labs/trio', import.meta.url).pathname)
  const node = three.find(({ path }) => path === 'nodes/n3.yaml') ?? { path: '', text: '' }
  const fourth = node.text
    .replace('Server 3', 'Server 4')
    .replace('id: 3', 'id: 4')
    .replaceAll(/\.(?:23|13)\b/g, '.24')
  const four = [...three, { path: 'nodes/n4.yaml', text: fourth }]
  for (const [name, before, after] of [
    ['trio-comes.txt', three, four],
    ['trio-goes.txt', four, three],
  ] as const) {
    const sides = [renderLabSources(before), renderLabSources(after)] as const
    const plan = planChange(...sides, { last: [] }, renderers)
    const text = formatRolloutPlan(plan, { ...options, lines: linesBetween(...sides), columns: 140 })
    golden(name, maskDigest(text))
  }
})

test.run()
