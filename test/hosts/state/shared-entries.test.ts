/**
 * In files below /etc/pve that the web interface also writes, only quorate's entries are written, compared, shown and
 * rolled back.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { beginLockedAppend, replaceClusterFile } from '../../deployment/pve-file-writes.ts'
import { renderSharedFileLab, sharedFileRenderer, type SharedFileSettings } from '../../deployment/labs/shared-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { useAndClose } from '../../tools/closing.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const local = 'dir: local\n\tpath /var/lib/vz\n\tcontent iso\n\n'
const ours = (more = '') => `nfs: shared\n\tserver 10.0.0.1\n\texport /srv${more}\n\n`
const theirs = 'dir: byhand\n\tpath /mnt\n\n'

const test = suite<{ bench: TestBench }>('entries in shared files')

// All tests share one lab. Each test uses its own file and leaves the previous test's file in place.
test.before(async (context) => {
  context.bench = await startTestBench(
    renderSharedFileLab({ name: 'storage.cfg', text: ours() }),
    40,
    [sharedFileRenderer],
    {
      proxmox: 'clustered',
    },
  )
})
test.after(async ({ bench }) => {
  await bench.close()
})

const placeOf = ({ lab }: TestBench, name: string) => join(lab.folder('n2'), 'etc/pve', name)
const read = (bench: TestBench, name: string) => readFileSync(placeOf(bench, name), 'utf8')
const write = (bench: TestBench, name: string, text: string) => writeFileSync(placeOf(bench, name), text)

async function deployed(
  bench: TestBench,
  wanted: SharedFileSettings | null,
  more: Parameters<TestBench['deploy']>[1] = {},
): Promise<void> {
  await expectSuccess(bench.deploy(renderSharedFileLab(wanted), more))
}

test("unmanaged entries survive deployments, while quorate's entries are removed with their definition or service", async ({
  bench,
}) => {
  const name = 'storage.cfg'
  write(bench, name, local)
  await deployed(bench, { name, text: ours() })
  assert.is(read(bench, name), ours() + local)
  // The web interface appends its entries at the end and reorders the properties.
  write(bench, name, `nfs: shared\n\texport /srv\n\tserver 10.0.0.1\n\n${local}${theirs}`)
  const text = 'dir: other\n\tpath /other\n\n'
  await deployed(bench, { name, text })
  assert.is(read(bench, name), text + local + theirs)
  await deployed(bench, null)
  assert.is(read(bench, name), local + theirs)
  write(bench, name, local)
})

test('an edit of a managed entry blocks the run, and its diff leaves out unmanaged entries', async ({ bench }) => {
  const name = 'edited.cfg'
  await deployed(bench, { name, text: ours() })
  const edited = ours('/other\n\tpassword abc') + theirs
  write(bench, name, edited)
  const wanted = { name, text: ours('2') }
  const refused = await bench.deploy(renderSharedFileLab(wanted), { apply: false })
  assert.is(refused.exit, 4)
  assertFailure(refused.failure, 'files-drifted', ['n1:/etc/pve/edited.cfg'])
  assert.is(
    refused.edits?.[0]?.hunks,
    '@@ -1,5 +1,5 @@\n nfs: shared\n \tserver 10.0.0.1\n-\texport /srv\n+\texport /srv/other\n \tpassword <not shown>\n \n',
  )
  assert.is(refused.edits?.length, 1, 'all nodes have the same file')
  // The override may name any node.
  await deployed(bench, wanted, { override: [`n2:/etc/pve/${name}`] })
  assert.is(read(bench, name), ours('2\n\tpassword abc') + theirs)
})

test('an edit of a managed entry between planning and staging stops the step, and is kept', async ({ bench }) => {
  const name = 'overtaken.cfg'
  await deployed(bench, { name, text: ours() })
  const edited = ours('/other')
  const report = ({ kind }: DeployEvent) => {
    if (kind === 'planned') write(bench, name, edited)
  }
  const outcome = await bench.deploy(renderSharedFileLab({ name, text: ours('2') }), { report })
  assert.is(outcome.exit, 4)
  assertFailure(outcome.failure, 'concurrent-change')
  assert.is(read(bench, name), edited)
  write(bench, name, ours())
})

test("a guest's configuration file is never created, and a manually set key in it needs --adopt", async ({ bench }) => {
  const name = '100.conf'
  const wanted: SharedFileSettings = { name, text: 'vga: qxl\n', own: { by: 'keys', waits: true } }
  await deployed(bench, wanted)
  assert.not(existsSync(placeOf(bench, name)))
  const disks = 'scsi0: local:100/disk.raw\n\n[before]\nvga: std\n'
  write(bench, name, `vga: std\n${disks}`)
  const refused = await bench.deploy(renderSharedFileLab(wanted), { apply: false })
  assertFailure(refused.failure, 'unmanaged-files')
  await deployed(bench, wanted, { adopt: true })
  assert.is(read(bench, name), `vga: qxl\n${disks}`)
})

test('a destroyed guest can be removed from the lab, and its configuration file is not recreated', async ({
  bench,
}) => {
  const name = '101.conf'
  write(bench, name, 'scsi0: local:101/disk.raw\n')
  await deployed(bench, { name, text: 'vga: qxl\n', own: { by: 'keys', waits: true } })
  rmSync(placeOf(bench, name))
  await deployed(bench, null)
  assert.not(existsSync(placeOf(bench, name)))
  const again = await bench.deploy(renderSharedFileLab(null))
  assert.equal([again.exit, again.steps], [0, []])
})

/** Calls `does` once, after this phase of a step. */
function after(
  phase: Extract<DeployEvent, { readonly kind: 'phase' }>['phase'],
  does: () => void,
): (event: DeployEvent) => void {
  let isDone = false
  return (event) => {
    if (isDone || event.kind !== 'phase' || event.phase !== phase) return
    isDone = true
    does()
  }
}

test('a step waits for the lock of a concurrent "pvesm add", and both entries are kept', async ({ bench }) => {
  const name = 'mounted.cfg'
  write(bench, name, local)
  let add = () => {}
  const begins = after('gated', () => (add = beginLockedAppend(placeOf(bench, ''), name, theirs)))
  const report = (event: DeployEvent) => {
    begins(event)
    // The simulated "pvesm add" holds the lock until the step is confirmed or starts waiting for the lock.
    if (event.kind !== 'waiting' && !(event.kind === 'phase' && event.phase === 'confirmed')) return
    add()
    add = () => {}
  }
  await deployed(bench, { name, text: ours() }, { report })
  assert.is(read(bench, name), ours() + local + theirs)
  assert.equal(readdirSync(placeOf(bench, 'priv/lock')), [])
})

test('an entry that is added between staging and writing is kept, and the step succeeds', async ({ bench }) => {
  const name = 'moment.cfg'
  write(bench, name, local)
  const report = after('staged', () => replaceClusterFile(placeOf(bench, ''), name, local + theirs))
  await deployed(bench, { name, text: ours() }, { report })
  assert.is(read(bench, name), ours() + local + theirs)
})

test('a step that an unlocked write overwrites is detected before its confirmation, and repeated', async ({
  bench,
}) => {
  const name = 'undone.cfg'
  write(bench, name, local)
  const report = after('activated', () => replaceClusterFile(placeOf(bench, ''), name, local + theirs))
  await deployed(bench, { name, text: ours() }, { report })
  assert.is(read(bench, name), ours() + local + theirs)
})

/** Simulates an administrator who adds a storage while the step is running. */
function disturbed(bench: TestBench, name: string, exit: 0 | 1): SharedFileSettings {
  const file = placeOf(bench, name)
  const text = theirs.replaceAll('\n', String.raw`\n`).replaceAll('\t', String.raw`\t`)
  const run = ['sh', '-c', `grep -q byhand ${file} || { printf '${text}' >>${file}; exit ${exit}; }`]
  return { name, text: ours(), run }
}

test("if a later step fails, only quorate's entries are rolled back", async ({ bench }) => {
  write(bench, 'failed.cfg', local)
  // The command fails only once, so it succeeds when the rollback runs it again.
  const once = join(bench.lab.folder('n1'), 'once')
  const fails = ['sh', '-c', `[ -e ${once} ] || { : >${once}; exit 1; }`]
  const failed = await bench.deploy(renderSharedFileLab({ ...disturbed(bench, 'failed.cfg', 0), fails }))
  assert.is(failed.exit, 3, JSON.stringify(failed.failure))
  assert.match(failed.failure?.now ?? '', 'step 1 was rolled back, so all hosts are in their previous state')
  assert.is(read(bench, 'failed.cfg'), local + theirs)
})

test("if a rollback cannot separate quorate's entries from a concurrent write, it keeps both and says so", async ({
  bench,
}) => {
  write(bench, 'unclear.cfg', '')
  const failed = await bench.deploy(renderSharedFileLab(disturbed(bench, 'unclear.cfg', 1)))
  assert.is(failed.exit, 4, JSON.stringify(failed.failure))
  assert.match(failed.failure?.now ?? '', "except for quorate's entries in /etc/pve/unclear.cfg")
  assert.is(read(bench, 'unclear.cfg'), ours() + theirs)
})

test('unclustered nodes each have their own /etc/pve, and each gets its files', () =>
  useAndClose(
    startTestBench(renderSharedFileLab({ name: 'storage.cfg', text: ours() }), 40, [sharedFileRenderer]),
    async (bench) => {
      const textOn = (host: string) => readFileSync(join(bench.lab.folder(host), 'etc/pve/storage.cfg'), 'utf8')
      writeFileSync(join(bench.lab.folder('n1'), 'etc/pve/storage.cfg'), theirs)
      const wanted = renderSharedFileLab({ name: 'storage.cfg', text: ours() })
      await expectSuccess(bench.deploy(wanted))
      assert.equal([textOn('n1'), textOn('n2')], [ours() + theirs, ours()])
      const again = await bench.deploy(wanted)
      assert.equal([again.exit, again.steps], [0, []])
      writeFileSync(join(bench.lab.folder('n2'), 'etc/pve/storage.cfg'), theirs)
      const missed = await bench.deploy(wanted)
      assert.match(missed.failure?.what ?? '', 'n2:/etc/pve/storage.cfg', 'each node is checked separately')
    },
  ))

test.run()
