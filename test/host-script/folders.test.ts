/** Folders and numeric owners. Runs the real host script on a folder, with the real chown and stat, which needs root. */
import { chmodSync, chownSync, existsSync, mkdirSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { hasOwner } from '../../renderers/shared/model/owner.ts'
import type { StagedFolder } from '../../scripts/lib/hosts/client/stage.ts'
import { inspectFilesOnHost, inspectHost } from '../../scripts/lib/hosts/state/inspect.ts'
import { callFencedVerb, type LocalHost } from '../deployment/local-host.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import {
  generationFolder,
  givenArmed,
  givenCall,
  givenFailingProgram,
  givenProgramHook,
  givenStaged,
  managedFilePath,
  newStagedFile,
  refusalSuite,
} from './refusals/refusal-cases.ts'

const { test, refuses } = refusalSuite('folders and numeric owners')
const testAsRoot = process.getuid?.() === 0 ? test : test.skip

const folder = (path: string, more: Partial<StagedFolder> = {}): StagedFolder => {
  return { path, base: '/srv', owner: '4711:4712', mode: '0750', setsAccess: true, createsParents: false, ...more }
}
const givenFolders = (...managedFolders: StagedFolder[]) => givenArmed({ managedFolders })
const givenFolder = (path: string) => (host: LocalHost) => mkdirSync(join(host.root, path), { recursive: true })

async function activate(host: LocalHost, more: Parameters<typeof givenArmed>[0]) {
  for (const setUp of givenArmed(more)) await setUp(host)
  await callFencedVerb(host, 'activate', 'g1')
}

function readAccess(host: LocalHost, path: string): string {
  const { uid, gid, mode } = statSync(join(host.root, path))
  return `${uid}:${gid} ${(mode & 0o7777).toString(8)}`
}

function makeFolder(host: LocalHost, path: string, id = 0, mode = 0o755): void {
  givenFolder(path)(host)
  chownSync(join(host.root, path), id, id)
  chmodSync(join(host.root, path), mode)
}

testAsRoot(
  'a folder has its owner before the actions run, and outlasts the rollback although it is empty',
  async ({ host }) => {
    const managedFolders = [folder('/srv/a/b', { createsParents: true }), folder('/srv/a/b/c', { mode: '2770' })]
    const actions = [{ run: ['sh', '-c', 'stat -c %u "$QUORATE_ROOT/srv/a/b/c" >>"$QUORATE_ROOT/seen"'] }]
    await activate(host, { managedFolders, actions })
    assert.is(host.read('/seen'), '4711\n')

    await callFencedVerb(host, 'revert', 'g1')
    const found = ['/srv/a', '/srv/a/b', '/srv/a/b/c'].map((path) => readAccess(host, path))
    assert.equal(found, ['0:0 755', '4711:4712 750', '4711:4712 2770'])
  },
)

testAsRoot('an existing folder changes without its content, and a rollback restores it', async ({ host }) => {
  makeFolder(host, '/srv/db', 4000, 0o2700)
  makeFolder(host, '/srv/db/base', 4000)
  makeFolder(host, '/srv/kept', 4000)
  await activate(host, { managedFolders: [folder('/srv/db'), folder('/srv/kept', { setsAccess: false })] })
  const found = ['/srv/db', '/srv/db/base', '/srv/kept'].map((path) => readAccess(host, path))
  assert.equal(found, ['4711:4712 750', '4000:4000 755', '4000:4000 755'])

  await callFencedVerb(host, 'revert', 'g1')
  assert.is(readAccess(host, '/srv/db'), '4000:4000 2700')
})

testAsRoot('a rollback does not follow a link that has replaced the folder', async ({ host }) => {
  makeFolder(host, '/srv/db', 4000)
  makeFolder(host, '/etc/secret', 0, 0o700)
  await activate(host, { managedFolders: [folder('/srv/db')] })
  rmSync(join(host.root, '/srv/db'), { recursive: true })
  symlinkSync('../etc/secret', join(host.root, '/srv/db'))
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal([readAccess(host, '/etc/secret'), host.read(managedFilePath)], ['0:0 700', 'old\n'])
})

testAsRoot('a link that replaces the new folder at the last moment is not followed', async ({ host }) => {
  makeFolder(host, '/srv')
  makeFolder(host, '/etc/secret', 0, 0o700)
  host.replace('mkdir', '[ "$1" != ./db ] || exec ln -s ../etc/secret db\nexec /usr/bin/mkdir "$@"')
  await expectFailure(activate(host, { managedFolders: [folder('/srv/db')] }))
  assert.equal([readAccess(host, '/etc/secret'), host.read(managedFilePath)], ['0:0 700', 'old\n'])
})

test('the base may be a link', async ({ host }) => {
  givenFolder('/tank')(host)
  symlinkSync('tank', join(host.root, '/srv'))
  await activate(host, { managedFolders: [folder('/srv/db')] })
  assert.ok(existsSync(join(host.root, '/tank/db')))
})

refuses('a folder whose parent is missing', {
  given: givenFolders(folder('/srv/disk/db')),
  call: 'activate g1',
  says: 'failed: cannot create /srv/disk/db, because /srv/disk is missing',
})

refuses('a folder below a link', {
  given: [
    givenFolder('/srv'),
    (host) => symlinkSync('../etc', join(host.root, '/srv/data')),
    ...givenFolders(folder('/srv/data/web')),
  ],
  call: 'activate g1',
  says: 'failed: /srv/data/web leads through the symbolic link /srv/data',
})

refuses('a folder in the place of a file', {
  given: [(host) => host.write('/srv/db', ''), ...givenFolders(folder('/srv/db'))],
  call: 'activate g1',
  says: 'failed: cannot create /srv/db, because /srv/db is not a folder',
})

refuses('no owner is changed once the rollback has started', {
  given: [
    givenFolder('/srv/db'),
    ...givenArmed({ files: [], actions: [], managedFolders: [folder('/srv/db')] }),
    givenProgramHook('sync', '*/units.tmp', `(cd "$QUORATE_ROOT${generationFolder}" && mv armed reverting)`),
  ],
  call: 'activate g1',
  says: 'overtaken: the step has already been rolled back',
  changes: { state: 'reverting' },
})

refuses('a mode that cannot be set', {
  given: [givenFolder('/srv'), ...givenFolders(folder('/srv/db')), givenFailingProgram('chmod', '00750*')],
  call: 'activate g1',
  says: 'failed: cannot set up the folder /srv/db',
})

refuses('an undone mode that cannot be restored', {
  given: [
    givenFolder('/srv/db'),
    (host) => activate(host, { managedFolders: [folder('/srv/db')] }),
    givenCall('confirm', 'g1'),
    givenStaged({ generation: 'g2', files: [], actions: [], undoneGenerations: ['g1'] }),
    givenCall('arm', 'g2', '600'),
    givenFailingProgram('chmod', '0*'),
  ],
  call: 'activate g2',
  says: 'failed: cannot restore the owner and mode of a folder',
})

// Debian has the names daemon and bin for 1 and 2, and none for 4711.
for (const owner of ['1:2', '4711:4712', 'daemon:4712', '1:bin', '0:0'])
  testAsRoot(`a file of ${owner} is intact until it gets another owner`, async ({ host }) => {
    await activate(host, { files: [{ ...newStagedFile, owner }] })
    await callFencedVerb(host, 'confirm', 'g1')
    const inspect = async () => {
      const { managed, paths } = await inspectFilesOnHost('host', host.session, [managedFilePath])
      const file = paths[managedFilePath]
      return [managed[0]?.intact, file?.kind === 'file' && hasOwner(file, owner)]
    }
    assert.equal(await inspect(), ['yes', true])
    chownSync(join(host.root, managedFilePath), 4713, -1)
    assert.equal(await inspect(), ['mode', false])
  })

testAsRoot('a rollback restores a file whose owner has no name', async ({ host }) => {
  chownSync(join(host.root, managedFilePath), 4711, 4712)
  await activate(host, {})
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal([host.read(managedFilePath), readAccess(host, managedFilePath)], ['old\n', '4711:4712 644'])
})

test('a host reports the managed units that a package defines too', async ({ host }) => {
  const files = ['own.service', 'web.service', 'old.service', 'vpn@a.service'].map((unit) => {
    return { ...newStagedFile, path: `/etc/systemd/system/${unit}`, expectedHash: 'absent' }
  })
  for (const unit of ['web.service', 'vpn@.service', 'own@.service']) host.write(`/usr/lib/systemd/system/${unit}`, '')
  host.write('/etc/init.d/old', '')
  await activate(host, { files })
  await callFencedVerb(host, 'confirm', 'g1')
  const { packagedUnits = [] } = await inspectHost('host', host.session)
  assert.equal(packagedUnits.toSorted(), ['old.service', 'vpn@a.service', 'web.service'])
})

test.run()
