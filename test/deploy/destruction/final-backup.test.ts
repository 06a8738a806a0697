/** Making a backup, and securing it as the final one. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createFinalBackup, secureFinalBackup } from '../../../scripts/lib/deploy/destruction/final-backup.ts'
import { backUpGuest } from '../../../scripts/lib/proxmox/guests/back-up-guest.ts'
import { simulatedProgramsFolder } from '../../../scripts/lib/simulator/lab.ts'
import { assertRefused, expectFailure } from '../../tools/assert-refused.ts'
import { container, vm, withBackupNode, type BackupNode } from './backup-node.ts'

async function backUp(node: BackupNode, storage = 'safe', config = container) {
  const guest = node.createGuest(config)
  const volume = await createFinalBackup(node.createRun(), guest, storage)
  return (run: object = {}) => secureFinalBackup(node.createRun(run), guest, volume)
}

for (const [place, retain] of [
  ['storage', String.raw`printf '\tprune-backups keep-last=1\n' >>etc/pve/storage.cfg`],
  ['node', "echo 'maxfiles: 1' >etc/vzdump.conf"],
] as const)
  test(`the retention of the ${place} neither fails a backup nor prunes one`, () =>
    withBackupNode(async (node) => {
      node.createGuest(container)
      node.write('etc/pve/jobs.cfg', 'vzdump: nightly\n\tvmid 130\n\tstorage safe\n')
      node.sh(`${retain}; vzdump 130 --storage safe`)

      await backUpGuest(node.createRun().commands, 'host', 130)
      await backUp(node)
      assert.is(node.sh('ls run/backups | wc -l'), '3')
    }))

test('vzdump runs with pruning turned off, regardless of the retention settings', () =>
  withBackupNode(async (node) => {
    node.write('bin/vzdump', '#!/bin/sh\necho "$*" >called; exit 1\n', 0o755)
    await expectFailure(backUp(node))
    assert.match(node.read('called') ?? '', ' --remove 0 ')
  }))

test('a secured backup and its protection survive a power cut', () =>
  withBackupNode(async (node) => {
    await (
      await backUp(node)
    )()
    node.sh('sim-power-cut')
    assert.is(node.sh('cat run/backups/*; ls run/protected | wc -l'), `${container}1`)
  }))

test('a backup is unusable if it cannot be written to the disk, or if its end is missing, and is then deleted', () =>
  withBackupNode(async (node) => {
    for (const [fault, named] of [
      ['truncate -s -1 run/backups/*', 'is damaged'],
      ['touch run/sim/fails-to-sync', 'could not be written to the disk'],
    ] as const) {
      const secure = await backUp(node)
      node.sh(fault)
      await assertRefused(secure(), 'backup-unusable', [named])
      assert.is(node.sh('find run/backups run/protected -type f'), '')
    }
  }))

test('a backup on a server is unusable if its data cannot be read back, and stays there without protection', () =>
  withBackupNode(async (node) => {
    for (const [config, archive] of [
      [container, 'root.pxar.didx'],
      [vm, 'drive-scsi0.img.fidx'],
    ] as const) {
      const secure = await backUp(node, 'vault', config)
      node.sh('truncate -s -1 run/backups/*')
      await assertRefused(secure(), 'backup-unusable', [`${archive} of vault:`, 'wrong CRC checksum'])
      assert.is(node.sh('ls run/backups | wc -l; ls run/protected'), '1')
      node.sh('rm run/backups/* etc/pve/nodes/host/*/130.conf')
    }
  }))

test("every archive is read back with the storage's settings, key and limit, even if the node would split archives", () =>
  withBackupNode(async (node) => {
    const settings =
      'server 2001:db8::1\nport 8008\ndatastore main\nnamespace lab/a\nusername pve@pbs!nodes\nfingerprint ab:cd'
    node.write('etc/pve/storage.cfg', `pbs: vault\n${settings.replaceAll(/^/gm, '\t')}\n`)
    node.write('etc/pve/priv/storage/vault.enc', '{}')
    node.write('etc/vzdump.conf', 'pbs-change-detection-mode: metadata\n')
    const record = 'echo "$PBS_PASSWORD $PBS_FINGERPRINT $*" | cut -d " " -f 1-4,6- >>calls'
    const client = `#!/bin/sh\n${record}; exec '${simulatedProgramsFolder}/proxmox-backup-client' "$@"\n`
    node.write('bin/proxmox-backup-client', client, 0o755)
    const secure = await backUp(node, 'vault')
    await secure()

    const key = `--crypt-mode encrypt --keyfile ${node.root}/etc/pve/priv/storage/vault.enc`
    const options = `--repository pve@pbs!nodes@[2001:db8::1]:8008:main --ns lab/a --rate 10485760 ${key}`
    assert.equal(
      node.sh('cat calls').split('\n'),
      ['index.json', 'pct.conf.blob', 'root.pxar.didx'].map(
        (name) => `the password ab:cd restore ${name} - ${options}`,
      ),
    )
    assert.is(node.sh('ls run/protected | wc -l'), '1')
  }))

test('a backup is unusable if its log says that a file was skipped', () =>
  withBackupNode(async (node) => {
    node.write('run/sim/backup-log', 'INFO: failed to open file: "ledger": access denied\n')
    await assertRefused(backUp(node), 'backup-unusable', ['"ledger"'])
  }))

test('protecting a backup waits while the server verifies it, until the run is stopped', () =>
  withBackupNode(async (node) => {
    const secure = await backUp(node)
    node.write('run/sim/verifying', '3\n')
    await assertRefused(secure({ stopAt: 0 }), 'time-limit-reached', [])
    await secure()
    assert.is(node.sh('ls run/protected | wc -l'), '1')
  }))

test('a failed backup names a full storage, and otherwise the error without the command line', () =>
  withBackupNode(async (node) => {
    node.write('run/sim/backup-storage-full', '')
    await assertRefused(backUp(node), 'command-failed', ['the storage "safe" is full'])

    node.write('run/sim/fails-to-back-up', `command 'tar ${'--option '.repeat(80)}' failed: exit code 2`)
    const { what, next } = (await expectFailure(backUp(node))).failure
    assert.match(what, /failed: exit code 2$/)
    assert.match(next, '/var/log/vzdump')
  }))

test.run()
