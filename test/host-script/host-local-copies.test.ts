/**
 * What happens to a host's local copy of a shared file when a change to that file is rolled back. Runs the real host
 * script on a folder.
 */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { inspectHost } from '../../scripts/lib/hosts/state/inspect.ts'
import { uploadAndStageHostFiles, type StagedFile } from '../../scripts/lib/hosts/client/stage.ts'
import { contentSha256, createLocalHost, type LocalHost } from '../deployment/local-host.ts'
import { useAndClose } from '../tools/closing.ts'
import { rawQuery, rawWrite } from '../deployment/raw-calls.ts'

const test = suite<{ host: LocalHost }>('host script: local copies of shared files')

const text = (word: string, version: number) => `${word}\nversion: ${version}\n`
const [old, next, restored] = [text('old', 1), text('new', 2), text('old', 3)]
const shared = '/etc/pve/votes.conf'
const path = '/etc/votes/votes.conf'
const copy: StagedFile = {
  path,
  mode: '0644',
  owner: 'root:root',
  store: 'disk',
  expectedHash: contentSha256(old),
  op: 'copy',
  hash: contentSha256(next),
  originalPath: shared,
  serial: { prefix: 'version: ', onRevert: 3 },
}
const state = async (host: LocalHost) => (await inspectHost('host', host.session)).generations[0]?.state
const timer = (host: LocalHost) => rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
const readOnly = (host: LocalHost) =>
  host.replace('tee', 'case $1 in */etc/pve/*) exit 1 ;; esac\nexec /usr/bin/tee "$@"')
const writable = (host: LocalHost) => host.replace('tee', 'exec /usr/bin/tee "$@"')
const restarts = (host: LocalHost) => host.systemctlCalls().filter((line) => line === 'restart votes.service').length
const both = (host: LocalHost) => [host.read(shared), host.read(path)]

async function armed(host: LocalHost, file: StagedFile = copy): Promise<void> {
  const copyRestoreActions = [{ unit: 'votes.service', do: 'restart' }] as const
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g1',
    files: [file],
    actions: [],
    copyRestoreActions,
    record: null,
  })
  for (const verb of ['arm', 'activate'])
    await rawWrite(host.session, 'host', verb, verb === 'arm' ? ['g1', '600'] : ['g1'], [], 60_000)
}

function changed(host: LocalHost): void {
  host.write(shared, next)
  host.write(path, next)
}

test.before.each(async (context) => {
  context.host = await createLocalHost()
  context.host.write('/etc/pve/.version', '')
  context.host.write(shared, old)
  context.host.write(path, old)
})
test.after.each(({ host }) => host.close())

test('a rollback leaves the local copy alone if the shared file was never changed', async ({ host }) => {
  await armed(host)
  await timer(host)
  assert.equal([...both(host), await state(host), restarts(host)], [old, old, 'reverted', 0])
})

test('confirming a step neither installs the local copy of a shared file nor records it as managed', async ({
  host,
}) => {
  await armed(host)
  changed(host)
  await rawWrite(host.session, 'host', 'confirm', ['g1'], [], 60_000)
  assert.equal([...both(host), await state(host)], [next, next, 'done'])
  assert.is(host.read('/var/lib/quorate/files'), '')
  assert.is(host.read('/var/lib/quorate/manifest.json'), null)
})

test('if /etc/pve is read-only, the local copy is rolled back at once with one restart, and the shared file later', async ({
  host,
}) => {
  await armed(host)
  changed(host)
  readOnly(host)
  const began = performance.now()
  assert.ok((await timer(host)).records.some(([kind]) => kind === 'stuck'))
  assert.ok(performance.now() - began < 4000, `${performance.now() - began} ms`)
  assert.equal([...both(host), await state(host), restarts(host)], [next, restored, 'reverting', 1])
  await timer(host)
  assert.is(restarts(host), 1)
  writable(host)
  await timer(host)
  assert.equal([...both(host), await state(host), restarts(host)], [restored, restored, 'reverted', 1])
})

test('if /etc/pve is writable, only the shared file is rolled back, and the daemon is not restarted', async ({
  host,
}) => {
  await armed(host)
  changed(host)
  const done = timer(host)
  while (host.read(shared) !== restored) await new Promise((resolve) => setTimeout(resolve, 50))
  host.write(path, restored)
  await done
  assert.equal([...both(host), await state(host), restarts(host)], [restored, restored, 'reverted', 0])
})

test('a rollback keeps a concurrent edit of the shared file', async ({ host }) => {
  const theirs = text('theirs', 2)
  await armed(host)
  host.write(shared, theirs)
  host.write(path, theirs)
  await timer(host)
  assert.equal([...both(host), await state(host), restarts(host)], [theirs, theirs, 'reverted', 0])
})

test('the boot guard restores the local copy with the agreed serial and no restart, and the timer finishes later', async ({
  host,
}) => {
  await armed(host)
  await rawQuery(host.session, 'host', 'guard', [], [], 60_000)
  assert.equal([...both(host), await state(host), restarts(host)], [old, restored, 'reverting', 0])
  readOnly(host)
  await timer(host)
  assert.equal(
    [host.read(path), await state(host)],
    [restored, 'reverting'],
    'a host without write access may have an outdated view',
  )
  writable(host)
  await timer(host)
  assert.equal([...both(host), await state(host), restarts(host)], [old, old, 'reverted', 0])
})

test('if no rollback serial was given, the restored copy gets the old serial plus two', async ({ host }) => {
  await armed(host, { ...copy, hash: null, serial: { prefix: 'version: ', onRevert: 0 } })
  changed(host)
  readOnly(host)
  await timer(host)
  assert.is(host.read(path), restored)
})

test('a local copy with unknown content is saved before a rollback overwrites it', async ({ host }) => {
  await armed(host)
  host.write(shared, next)
  host.write(path, text('a hand', 2))
  readOnly(host)
  await timer(host)
  assert.is(host.read(path), restored)
  assert.is(host.read('/var/lib/quorate/adopted/g1-0-displaced'), text('a hand', 2))
})

test('a step is not armed if the local copy has changed since it was inspected', async ({ host }) => {
  host.write(path, next)
  const error = await armed(host).then(
    () => '',
    (failed: unknown) => String(failed),
  )
  assert.match(error, `${path} changed since it was inspected`)
})

test("after a kill at any point of the copy's rollback, the next attempt finishes it and restarts the daemon", async () => {
  for (let call = 1, killed = true; killed; call += 3) {
    killed = await useAndClose(createLocalHost(), async (host) => {
      host.write(shared, old)
      host.write(path, old)
      await armed(host)
      changed(host)
      readOnly(host)
      host.killAt(call)
      await timer(host).catch(() => {})
      const isKilled = host.wasKilled()
      host.killAt(10_000)
      await timer(host)
      assert.is(host.read(path), restored, `killed at call ${call}`)
      assert.ok(restarts(host) > 0, `killed at call ${call}`)
      return isKilled
    })
  }
})

test.run()
