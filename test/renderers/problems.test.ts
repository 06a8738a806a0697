/** The tables in mistakes/ cover every rule. These are the tests of problems that do not fit a row. */
import { existsSync } from 'node:fs'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { hostNameToTincName } from '../../renderers/tinc/settings.ts'
import { loadTestLab } from './lab-folder.ts'
import { checkLab } from './mistakes/check-lab.ts'
import { listMistakes, subjects } from './mistakes/index.ts'
import { example } from './mistakes/labs.ts'
import { rendererRules } from './mistakes/released-rules.ts'
import { addGuest, patchService } from './small-lab-patches.ts'
import { withLabValue } from './with-lab-value.ts'

test('every released rule of the renderers has a test case', () => {
  const tested = new Set(listMistakes().map(({ row: [problem] }) => problem.split(' ')[1]))
  // The next test covers node-id-missing.
  assert.equal(
    [...rendererRules].filter((rule) => !tested.has(rule)),
    ['node-id-missing'],
  )
})

test('corosync reports a node without an id, although the schema already requires one', async () => {
  const lab = withLabValue(await loadTestLab('example'), ['hosts', 'pve2', 'id'], null)
  const found = renderers
    .find(({ service }) => service === 'corosync')
    ?.problems(lab)
    .find(({ rule }) => rule === 'node-id-missing')
  assert.ok(found)
  assert.match(found.message, 'pve2 has no id')
  assert.match(found.help, 'id: 1')
  assert.is(found.at.file, 'nodes/pve2.yaml')
})

test('every subject of the tables has a test file', () => {
  for (const subject of Object.keys(subjects))
    assert.ok(existsSync(new URL(`mistakes/${subject}.test.ts`, import.meta.url)), subject)
})

const validLabs = await Promise.all(
  (['example', 'pair', 'duo', 'watched', 'front', 'walled', 'trinity', 'basics', 'visited'] as const).map(loadTestLab),
)

for (const { service, problems } of renderers) {
  test(`${service} reports no problems for the valid test labs`, () => {
    for (const lab of validLabs) assert.equal(problems(lab), [], lab.name)
  })
}

test('different host names never map to the same tinc name', async () => {
  const name = fc.stringMatching(/^[a-z0-9]([a-z0-9-]{0,6}[a-z0-9])?$/)
  await fc.assert(fc.property(name, name, (a, b) => a === b || hostNameToTincName(a) !== hostNameToTincName(b)))
})

test('a misspelt network in tinc.yaml gives a single error, with a suggestion', async () => {
  const found = await checkLab([example, patchService('tinc', 'networks: { cluster: null, clutser: { port: 655 } }')])
  assert.equal(
    found.map(({ rule, help }) => [rule, help]),
    [['unknown-network', 'did you mean "cluster"?']],
  )
})

test('an unknown network in "over" gives a single error, however many VPNs use it', async () => {
  const found = await checkLab([example, patchService('tinc', 'over: publik')])
  assert.equal(
    found.map(({ rule, file, excerpt }) => [rule, file, excerpt.trim()]),
    [['unknown-network', 'lab/services/tinc.yaml', '"over": "publik"']],
  )
})

test('a misspelt tinc option gets a suggestion', async () => {
  const [found] = await checkLab([example, patchService('tinc', 'networks: { cluster: { options: { ConectTo: x } } }')])
  assert.match(found?.help ?? '', 'did you mean "ConnectTo"?')
})

test('sshd must listen on the networks over which Proxmox VE nodes connect to each other', async () => {
  const lab = [example, patchService('sshd', 'hosts: [nodes], listen: [public]')]
  assert.equal(await checkLab(lab), [])
  for (const patch of [
    patchService('hosts', 'network: cluster, hosts: [nodes]'),
    patchService('proxmox', 'version: 9, datacenter: { migration: { network: cluster } }'),
  ]) {
    assert.equal(
      (await checkLab([...lab, patch])).map(({ rule, help }) => [rule, help]),
      [['sshd-between-nodes', 'add cluster']],
    )
  }
})

test('a node disk that two guests use is reported for both, until one entry is removed', async () => {
  const create = 'create: { clone: 9000, nodeDisks: { scsi1: { device: /dev/disk/by-id/ata-one } } }'
  const lab = [addGuest('nas', 1, 'n1', create), addGuest('db', 2, 'n1', create)]
  assert.equal(
    (await checkLab(lab)).map(({ help }) => help),
    Array(2).fill('remove one of the two entries'),
  )
  assert.equal(await checkLab([...lab, 'guests/db.yaml: { create: { nodeDisks: null } }']), [])
})

test.run()
