/** No key that backups need is replaced unnoticed, or deleted. Runs on simulated hosts; each test continues the last. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { createHostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import { openHostSession } from '../../../scripts/lib/hosts/session.ts'
import { secureFinalBackup } from '../../../scripts/lib/deploy/destruction/final-backup.ts'
import { chooseBackup } from '../../../scripts/lib/deploy/restore/choose-backup.ts'
import { planNodeFiles } from '../../../scripts/lib/procedures/restore/node-files.ts'
import { findRestorableBackup } from '../../../scripts/lib/procedures/restore-test/find-backup.ts'
import { fingerprintBackupKey } from '../../../scripts/lib/proxmox/backup-keys.ts'
import { mergeSshRoutes } from '../../../scripts/lib/ssh/routes.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import {
  renderBackupLab,
  startBackupBench,
  type BackupBench,
  type BackupLab,
} from '../../deployment/labs/backup-lab.ts'

const test = suite<{ bench: BackupBench }>('the keys of backups')
test.before(async (context) => void (context.bench = await startBackupBench()))
test.after(({ bench }) => bench.close())

/** The known answer is that of a test in proxmox-backup. This file does not state it, as older ones do not. */
const oldKey = JSON.stringify({ kdf: null, data: Buffer.from([...Array(32).keys()]).toString('base64') })
const oldPrint = '0e:ab:d4:46:0b:6e:b9:ca:34:50:23:de:e2:b7:78:c7:90:e5:4a:16:83:b9:65:9c:0a:57:ae:19:90:90:15:9b'
const newPrint = `${'12:'.repeat(31)}12`
const newKey = JSON.stringify({ kdf: null, data: Buffer.alloc(32, 7).toString('base64'), fingerprint: newPrint })
const [withOld, withNew] = [{ keys: { safe: oldKey } }, { keys: { safe: newKey } }]
const keyPath = 'etc/pve/priv/storage/safe.enc'
const accepted = { acceptLoss: ['key@safe'] }

async function describeRebuild(bench: BackupBench, lab: BackupLab, hasAgeKey = false): Promise<string> {
  const { rendering, secrets } = renderBackupLab(lab)
  const readSecrets = () => Promise.resolve(hasAgeKey ? secrets : null)
  const state = await queryLabDriftStatus(rendering, [], bench.connect, undefined, true, [], readSecrets)
  return /^rebuild: [^]*/m.exec(formatLabStatus(state, 0))?.[0] ?? ''
}
const fine = 'rebuild: every guest has a recent backup outside the lab\n'

test('a key that was on the nodes first is not replaced by --adopt, but can be stored in the lab', async ({
  bench,
}) => {
  assert.is(fingerprintBackupKey(oldKey), oldPrint)
  await expectSuccess(bench.deployLab({}))
  bench.write(keyPath, oldKey)
  bench.haveBackups([1], 'safe', { encrypted: oldPrint, protected: 1 })
  assert.match(
    await describeRebuild(bench, {}),
    /newest backup needs the key 0e:ab:.*wiki[^]*not in the repository: safe/,
  )
  assert.match(await describeRebuild(bench, withNew, true), 'data could be lost')
  assert.is(await describeRebuild(bench, withOld, true), fine)
  const { failure } = await bench.deployLab(withNew, { adopt: true })
  assertFailure(failure, 'cluster-config-unsafe', ['0e:ab:d4', 'needed for 1 backup'])
  assert.match(failure?.next ?? '', /--accept-loss key@safe$/)
  await expectSuccess(bench.deployLab(withOld, { adopt: true }))
  assert.is(await describeRebuild(bench, withOld), fine)
})

test('a key that backups may need is replaced only if the loss is accepted, and stays under its fingerprint', async ({
  bench,
}) => {
  bench.haveBackups(null)
  bench.setOffline()
  assertFailure((await bench.deployLab(withNew)).failure, 'cluster-config-unsafe', ['may need it'])
  const withoutAgeKey = await bench.deployLab(withNew, { apply: false, secrets: null })
  assert.match(withoutAgeKey.warnings?.join() ?? '', 'cannot tell whether the key of "safe" replaces one')
  await expectSuccess(bench.deployLab(withNew, accepted))
  assert.equal([bench.read(keyPath), bench.read(`etc/pve/priv/storage/${oldPrint}.enc`)], [`${newKey}\n`, oldKey])
  bench.setOffline(null)
  bench.haveBackups([1], 'safe', { encrypted: oldPrint })
  assert.match(await describeRebuild(bench, withNew), /data could be lost[^]*needs the key 0e:ab:/)
})

test('a restore names the key that a backup needs', async ({ bench }) => {
  await expectSuccess(bench.deployLab(withNew, { acceptLoss: ['backups@110'] }))
  bench.haveBackups([1], 'safe', { encrypted: oldPrint })
  const { rendering } = renderBackupLab(withNew)
  const session = openHostSession(bench.connect, mergeSshRoutes(rendering, {}), '-', bench.lab.clock)
  const commands = createHostCommandRunner(session, bench.lab.clock, () => Promise.resolve())
  const search = { commands, nodes: ['pve1'], target: rendering, listEarlierNames: () => [] }
  const guest = rendering.guestOrder![0]!
  try {
    for (const restore of [
      () => chooseBackup(search, guest, []),
      () => chooseBackup({ ...search, backup: 'safe:backup/ct/110/age-1' }, guest, []),
      () => findRestorableBackup(commands, guest as never),
    ])
      await assertRefused(restore(), 'backup-unusable', ['needs the encryption key 0e:ab:d4'])
  } finally {
    session.close()
  }
})

test("a final backup must be encrypted with the lab's key", async ({ bench }) => {
  const { rendering: target, secrets } = renderBackupLab(withNew)
  const session = openHostSession(bench.connect, mergeSshRoutes(target, {}), '-', bench.lab.clock)
  const commands = createHostCommandRunner(session, bench.lab.clock, () => Promise.resolve())
  // The listed backups have no files, so none can be protected.
  const run = {
    target,
    secrets,
    clock: bench.lab.clock,
    commands: { ...commands, run: () => Promise.resolve({ exit: 0, stdout: '', stderr: '' }) },
  }
  const guest = { name: 'wiki', vmid: 110, node: 'pve1' }
  try {
    for (const encryption of [{ encrypted: oldPrint }, {}]) {
      bench.haveBackups([1], 'safe', { ...encryption, protected: 1 })
      const secured = secureFinalBackup(run as never, guest as never, 'safe:backup/ct/110/age-1')
      await assertRefused(secured, 'backup-unusable', ["not encrypted with the lab's key 12:12"])
    }
  } finally {
    session.close()
    bench.haveBackups([1], 'safe', { encrypted: oldPrint })
  }
})

test('a key that no backup needs is replaced without an option, but --override does not replace a needed one', async ({
  bench,
}) => {
  await expectSuccess(bench.deployLab(withOld))
  assert.is(bench.read(`etc/pve/priv/storage/${newPrint}.enc`), `${newKey}\n`)
  bench.write(keyPath, newKey)
  bench.haveBackups([1], 'safe', { encrypted: newPrint })
  assert.match(await describeRebuild(bench, withOld), 'not in the repository: safe')
  const { failure } = await bench.deployLab(withOld, { override: [`pve1:/${keyPath}`] })
  assertFailure(failure, 'cluster-config-unsafe', ['12:12:'])
  bench.write(keyPath, `${oldKey}\n`)
})

test('a second storage keeps the old key in the lab, and is needed for as long as its backups exist', async ({
  bench,
}) => {
  for (const id of ['safe', 'former']) bench.haveBackups([1], id, { encrypted: oldPrint })
  const both = { servers: { safe: {}, former: {} }, keys: { safe: newKey, former: oldKey } }
  assert.is(await describeRebuild(bench, both, true), fine)
  await expectSuccess(bench.deployLab(both))
  bench.haveBackups([1], 'safe', { encrypted: newPrint })
  const moved = { ...both, servers: { safe: { datastore: 'other' }, former: {} } }
  assert.is((await bench.deployLab(moved, { apply: false })).failure, null)
  bench.haveBackups([1], 'safe', { encrypted: oldPrint })
  assert.is(await describeRebuild(bench, both), fine)
  assertFailure((await bench.deployLab(withNew)).failure, 'cluster-config-unsafe', ['"former" would no longer belong'])
  for (const id of ['safe', 'former']) bench.haveBackups([1], id, { encrypted: newPrint })
})

test('without "encrypted", the key stays on the nodes, and the run and status say so', async ({ bench }) => {
  assert.match((await bench.deployLab({})).warnings?.join() ?? '', 'backups on "safe" are encrypted with')
  assert.is(bench.read(keyPath), `${newKey}\n`)
  assert.match(await describeRebuild(bench, {}), 'not in the repository: safe; write  encrypted: true')
})

test('a rollback keeps the key that its step has added', async ({ bench }) => {
  bench.haveBackups([400], 'far')
  const key = JSON.stringify({ data: '', fingerprint: '34:56' })
  const lab = { servers: { far: { datastore: 'other' } }, keys: { far: key }, backups: { storage: 'far' } }
  assert.is((await bench.deployLab(lab)).exit, 3)
  assert.equal(
    ['far', '34:56'].map((name) => bench.read(`etc/pve/priv/storage/${name}.enc`)),
    ['', `${key}\n`],
  )
})

test('a backup that is still being written does not count as an unencrypted one', async ({ bench }) => {
  bench.haveBackups([0], 'safe', { format: 'pbs-ct', size: 1 })
  assert.match(await describeRebuild(bench, {}), 'no recent backup: wiki')
})

test("a rebuild restores the key from a node's backup under its fingerprint, if the lab has a key of its own", () => {
  const files = [{ path: `/${keyPath}`, mode: '600', content: Buffer.from(oldKey) }]
  const [operation] = planNodeFiles(renderBackupLab(withNew).rendering, [{ node: 'pve1', name: 'kept', files }])
  assert.match(operation?.title ?? '', `exist: /etc/pve/priv/storage/${oldPrint}.enc`)
})

test.run()
