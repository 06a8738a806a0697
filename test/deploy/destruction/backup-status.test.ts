/** What `status` says about a final backup. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { queryFinalBackups } from '../../../scripts/lib/procedures/status/final-backups.ts'
import { formatFinalBackups } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { withBackupNode, type BackupNode } from './backup-node.ts'

const archive = 'safe:backup/vzdump-lxc-130-2024_03_01-10_00_00.tar.zst'
const snapshot = 'vault:backup/ct/130/2024-03-01T10:00:00Z'

/** `fields` are those with which the storage lists the backup. */
async function describeBackup(node: BackupNode, volume: string, fields: object) {
  const listed = { volid: volume, vmid: 130, ctime: 1, content: 'backup', protected: 1, size: 4096, ...fields }
  node.write(`run/sim/api/nodes/host/storage/${volume.split(':')[0]}/content.json`, JSON.stringify([listed]))

  const record = { state: 'destroyed', name: 'notes', tool: 'pct', at: '2024-03-01T10:00:00Z', backup: volume }
  const facts = new Map([['host', { host: 'host', destructions: [{ vmid: 130, record }] }]])
  const backups = await queryFinalBackups(node.createRun().commands, facts as never, ['host'])
  return { ...backups[0], text: formatFinalBackups(backups).join('\n') }
}

test('no revert is promised from a backup that is empty or has failed its verification', () =>
  withBackupNode(async (node) => {
    assert.match((await describeBackup(node, archive, {})).text, 'a revert restores it')
    for (const fields of [{ size: 0 }, { verification: { state: 'failed' } }]) {
      const { text, isNeededForRevert, isDamaged } = await describeBackup(node, archive, fields)
      assert.match(text, 'empty or damaged, so no revert can restore it')
      assert.equal([isNeededForRevert, isDamaged], [false, true])
    }
  }))

test('a backup stays protected if its server denies the deletion, and the status names the other way', () =>
  withBackupNode(async (node) => {
    const { text, release } = await describeBackup(node, snapshot, {})
    assert.match(text, 'delete it on the backup server')

    node.write('bin/pvesh', '#!/bin/sh\necho "$4" >protected\n', 0o755)
    node.write('bin/pvesm', '#!/bin/sh\n[ -e may-delete ]\n', 0o755)
    const tryRelease = () => node.sh(`set +e; ${release?.command}; echo "$? $(cat protected)"`)
    assert.is(tryRelease(), '1 1')
    node.write('may-delete', '')
    assert.is(tryRelease(), '0 0')
  }))

test.run()
