/** How the host script handles a shared file while other programs write to it. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { uploadAndStageHostFiles, type StagedFile } from '../../scripts/lib/hosts/client/stage.ts'
import {
  callFencedVerb,
  contentSha256,
  createLocalHost,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'

const test = suite<{ host: LocalHost }>('host script: concurrent writes to a shared file')
const path = '/etc/web/shared.cfg'
const [old, ours, theirs] = ['# top\n\nold\n', 'ours\n\n', '\ntheirs\n']

test.before.each(async (context) => {
  const host = await createLocalHost()
  context.host = host
  host.write(path, old)
  const file: StagedFile = {
    path,
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    expectedHash: contentSha256(old),
    isCoManaged: true,
    op: 'put',
    hash: contentSha256(ours + old),
    renderHash: contentSha256('rendered'),
    source: Buffer.from(ours + old),
    serial: null,
  }
  const record = { manifest: minimalManifest, deployed: '{"commit":null}\n' }
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g1',
    files: [file],
    actions: [],
    copyRestoreActions: [],
    record,
  })
  await callFencedVerb(host, 'arm', 'g1', '600')
})
test.after.each(({ host }) => host.close())

test('activation fails if another program writes to a shared file just before it is replaced, and that write is kept', async ({
  host,
}) => {
  host.replace('sync', `case "$*" in *~) printf 'theirs\\n' >>${host.root}${path} ;; esac`)
  const failed = await callFencedVerb(host, 'activate', 'g1').then(
    () => null,
    (error: unknown) => error,
  )
  assert.instance(failed, FailureError)
  assert.match((failed as FailureError).failure.what, '/etc/web/shared.cfg changed since it was staged')
  host.replace('sync', '')
  const { records } = await callFencedVerb(host, 'revert', 'g1')
  assert.equal(records.at(-1), ['reverted', 'deployer'])
  assert.is(host.read(path), `${old}theirs\n`)
})

test("a rollback removes quorate's entry from a shared file and keeps later writes, also if it is repeated", async ({
  host,
}) => {
  await callFencedVerb(host, 'activate', 'g1')
  host.write(path, ours + old + theirs)
  await callFencedVerb(host, 'revert', 'g1')
  const { records } = await callFencedVerb(host, 'revert', 'g1')
  assert.equal(records, [['reverted', 'already']])
  assert.is(host.read(path), old + theirs)
})

test("if quorate's entry in a shared file was edited, every rollback leaves the file alone and reports it", async ({
  host,
}) => {
  await callFencedVerb(host, 'activate', 'g1')
  host.write(path, `theirs${ours}${old}`)
  for (const how of ['deployer', 'already']) {
    const { records } = await callFencedVerb(host, 'revert', 'g1')
    assert.equal(records.slice(-2), [
      ['left', path],
      ['reverted', how],
    ])
  }
  assert.is(host.read(path), `theirs${ours}${old}`)
})

test.run()
