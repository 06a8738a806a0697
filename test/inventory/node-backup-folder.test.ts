/** The folder of node backups: how often backups are created, and which are pruned. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readNodeBackupSettings } from '../../scripts/lib/definition/resolve/node-backup-settings.ts'
import type { FailureError } from '../../scripts/lib/failure.ts'
import {
  nodesDueForBackup,
  saveNodeBackup,
  listNodeBackups,
} from '../../scripts/lib/inventory/node-backups/node-backups.ts'
import { withTempFolder } from '../tools/folders.ts'
import { assertFailure } from '../tools/assert-refused.ts'

const noon = Date.parse('2026-12-24T12:00:00Z')
const hour = 3_600_000

test('a node is due for a backup if it has none, or if its newest one has reached the configured age', () => {
  const file = (node: string, ago: number) => ({ node, at: noon - ago * hour, name: node })
  const files = [file('pve1', 5), file('pve1', 30), file('pve2', 24)]
  assert.equal(nodesDueForBackup(['pve1', 'pve2', 'pve3'], files, noon, 24), ['pve2', 'pve3'])
  assert.equal(
    nodesDueForBackup(['pve1'], [file('pve1', -2)], noon, 24),
    ['pve1'],
    'a backup dated in the future does not count',
  )
})

test('pruning removes only the oldest backups of the same node, and keeps foreign files', () =>
  withTempFolder(async (folder) => {
    writeFileSync(join(folder, 'notes.txt'), '')
    await saveNodeBackup(folder, 'pve2', noon, Buffer.from('other'), 2)
    for (const late of [0, 1, 2]) await saveNodeBackup(folder, 'pve1', noon + late * hour, Buffer.from(String(late)), 2)
    assert.equal(readdirSync(folder).toSorted(), [
      'notes.txt',
      'pve1.20261224T130000Z.tar.gz.age',
      'pve1.20261224T140000Z.tar.gz.age',
      'pve2.20261224T120000Z.tar.gz.age',
    ])
    assert.is((await listNodeBackups(folder))[0]?.at, noon + 2 * hour)
  }))

test('a backup that cannot be written is reported, and leaves no partial file', () =>
  withTempFolder(async (folder) => {
    writeFileSync(join(folder, 'file'), '')
    const refused = await listNodeBackups(join(folder, 'file/kept')).catch((error: unknown) => error)
    assertFailure((refused as FailureError).failure, 'file-unwritable', [join(folder, 'file/kept')])
    mkdirSync(join(folder, 'pve1.20261224T120000Z.tar.gz.age'))
    const failed = await saveNodeBackup(folder, 'pve1', noon, Buffer.from('new'), 2).catch((error: unknown) => error)
    assert.is((failed as FailureError).exit, 4)
    assert.equal(readdirSync(folder), ['file', 'pve1.20261224T120000Z.tar.gz.age'])
  }))

test('the backup interval comes from lab.yaml, and defaults to 24 hours', () => {
  assert.equal(readNodeBackupSettings([{ path: 'lab.yaml', text: 'name: a\nkeep: { hours: 6 }\n' }]), {
    hours: 6,
    copies: 14,
  })
  assert.equal(readNodeBackupSettings([{ path: 'lab.yaml', text: 'name: a\n' }]), { hours: 24, copies: 14 })
})

test.run()
