/** What an update copies and restores, what it leaves alone, and when it does not begin. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { addLargeFile, addMountPoint, setFreeSpace } from '../../../deployment/simulated-disks.ts'
import { listDockerEvents, runProjectByHand, setImageTraits } from '../../../deployment/simulated-docker.ts'
import { database, overwritesFiles } from './shop.ts'
import { withStepHost, type Shop, type StepHost } from './step-host.ts'
import { listCopyIds, listKeptTexts, listRecorded, listStates, volumePath } from './stored-data.ts'

/** Both versions write each of the containers' `files`. Returns those that have the text of version 1 after the rollback. */
async function listRestored(
  host: StepHost,
  shop: (image: string) => Shop,
  files: readonly string[],
): Promise<string[]> {
  const folders = files.map((file) => `runs mkdir -p {${file.replace(/\/[^/]*$/, '')}}` as const)
  const writes = (version: number) => files.map((file) => `runs echo ${version} >{${file}}` as const)
  setImageTraits(host.folder, 'db:1', ...folders, ...writes(1))
  setImageTraits(host.folder, 'db:2', ...writes(2))
  await host.deploy(shop('db:1'))

  const reports = files.map((file) => `runs echo "$(cat {${file}}) ${file}" >>"$QUORATE_ROOT/found"` as const)
  setImageTraits(host.folder, 'db:1', ...reports)
  assert.is(await host.deployAndRevert(shop('db:2')), null)
  const found = host.read('found')!.trim().split('\n')
  assert.equal(
    found.filter((line) => !/^[12] /.test(line)),
    [],
  )
  return found.flatMap((line) => /^1 (.*)/.exec(line)?.[1] ?? [])
}

function runNeighbor(host: StepHost, name: string, volumes: readonly string[], more: object = {}): void {
  runProjectByHand(host.folder, `/srv/${name}`, { 'compose.yaml': database('other:1', volumes, more).compose })
}

test('external volumes, shares and other folders of the host are neither copied nor restored, and the record names them', () =>
  withStepHost(async (host) => {
    const volumes = {
      own: {},
      common: { external: true },
      nas: { driver_opts: { type: 'nfs', o: 'addr=192.0.2.9', device: ':/export' } },
      inside: { driver_opts: { type: 'none', o: 'bind', device: '/opt/shop/backed' } },
      beyond: { driver_opts: { type: 'none', o: 'bind', device: '/srv/backed' } },
    }
    const named = Object.keys(volumes).map((name) => `${name}:/${name}`)
    const mounts = [...named, '/srv/media:/media', '/opt/shop2:/sibling', './link:/link', './cifs:/cifs']
    await host.sh('docker volume create common; mkdir -p opt/shop srv/linked; ln -s ../../srv/linked opt/shop/link')
    addMountPoint(host.folder, '/opt/shop/cifs', 'cifs')

    const files = mounts.map((mount) => `${mount.split(':')[1]}/file`)
    const restored = await listRestored(host, (image) => database(image, mounts, { volumes }), files)
    assert.equal(restored, ['/own/file', '/inside/file'])
    assert.equal(listKeptTexts(host, 'failed'), ['2', '2'])
    assert.equal(listRecorded(host, 'unsaved', 2), [
      'external volume:common',
      'outside path:/opt/shop/link',
      'outside path:/opt/shop2',
      'outside path:/srv/media',
      'outside volume:shop_beyond',
      'share path:/opt/shop/cifs',
      'share volume:shop_nas',
    ])
  }))

test('what another project mounts is left alone, even inside own data, unless it mounts the whole host', () =>
  withStepHost(async (host) => {
    const mounts = ['own:/own', 'lent:/lent', './read:/read', './data:/data', './tree/leaf:/leaf']
    const shop = (image: string) => database(image, mounts)
    await host.deploy(shop('db:1'))
    runNeighbor(host, 'monitor', ['/:/host:ro', '/opt:/opt:ro', '/var/lib/docker:/docker:ro'])
    const borrowed = ['lent:/lent', '/opt/shop/read:/read:ro', '/opt/shop/data/in/box:/box', '/opt/shop/tree:/tree']
    runNeighbor(host, 'neighbor', borrowed, { volumes: { lent: { external: true, name: 'shop_lent' } } })
    await host.sh('docker stop shop-db-1 neighbor-db-1')

    const files = [
      '/own/file',
      '/lent/file',
      '/read/file',
      '/data/file',
      '/data/in/file',
      '/data/in/box/file',
      '/leaf/file',
    ]
    const restored = await listRestored(host, (image) => database(image, mounts, {}, 'unless-stopped'), files)
    assert.equal(restored, ['/own/file', '/data/file', '/data/in/file'])
    assert.equal(listRecorded(host, 'unsaved', 2), [
      'shared path:/opt/shop/data/in/box',
      'shared path:/opt/shop/read',
      'shared path:/opt/shop/tree/leaf',
      'shared volume:shop_lent',
    ])
    assert.not.ok(listDockerEvents(host.folder).includes('stop monitor-db-1'))
  }))

const saveCases = [
  [
    ['rows', './media/thumbs', 'db:/cache'],
    ['/rows/file', '/thumbs/file', '/cache/file'],
  ],
  [['./media'], ['/thumbs/file', '/films/file']],
  [[], []],
] as const

for (const [save, expected] of saveCases)
  test(`with "save: [${save.join(', ')}]", only that is restored`, () =>
    withStepHost(async (host) => {
      const mounts = [
        'rows:/rows',
        'logs:/logs',
        './media/thumbs:/thumbs',
        './media/films:/films',
        './media2:/media2',
        '/cache',
      ]
      const files = mounts.map((mount) => `${mount.split(':').at(-1)}/file`)
      const restored = await listRestored(host, (image) => ({ ...database(image, mounts), keys: { save } }), files)
      assert.equal(restored, expected)
      assert.is(listRecorded(host, 'unsaved').length, files.length - expected.length)
    }))

test('a mount point has its copy on its own file system, also inside other data, and a share inside is spared', () =>
  withStepHost(async (host) => {
    addMountPoint(host.folder, '/opt/shop/disk')
    addMountPoint(host.folder, '/opt/shop/data/deep/big disk', 'xfs')
    addMountPoint(host.folder, '/opt/shop/data/nas', 'nfs4')
    const shop = (image: string) => database(image, ['./disk:/disk', './data:/data'])
    const files = ['/disk/file', '/data/file', '/data/deep/file', '/data/deep/big disk/file', '/data/nas/file']

    assert.equal(await listRestored(host, shop, files), files.slice(0, -1))
    assert.equal(listKeptTexts(host, 'failed'), ['2', '2'])
    for (const point of ['opt/shop/disk', 'opt/shop/data/deep/big disk'])
      assert.equal(listKeptTexts(host, 'failed', `${point}/.quorate-copies/shop`), ['2'])

    // The next copy leaves out the failed attempt, which is inside the data.
    await host.deploy(shop('db:2'))
    assert.equal(listKeptTexts(host, 'copy', 'opt/shop/disk/.quorate-copies/shop'), ['1'])
  }))

test('if the new version deletes the copy inside a mount point, that data stays, and the record says so', () =>
  withStepHost(async (host) => {
    addMountPoint(host.folder, '/opt/shop/disk')
    overwritesFiles(host, 'db:2', ['/disk/file'], 'runs rm -r {/disk/.quorate-copies}')
    await host.deploy(database('db:1', ['./disk:/disk']))
    host.write('opt/shop/disk/file', 'old')
    await host.deployAndRevert(database('db:2', ['./disk:/disk']))
    assert.is(host.read('opt/shop/disk/file'), 'db:2 /disk/file\n')
    assert.equal(listRecorded(host, 'unsaved', 2), ['lost path:/opt/shop/disk'])
  }))

const gib = 1024 ** 2

test('too much data or too little space fails the step before any container stops, and "save" lifts only the first', () =>
  withStepHost(async (host) => {
    const shop = (image: string, keys = {}) => ({ ...database(image, ['rows:/rows', './media:/media']), keys })
    await host.deploy(shop('db:1'))
    addLargeFile(host.folder, 'opt/shop/media/film', 6 * gib)
    addLargeFile(host.folder, `${volumePath('shop_rows')}/table`, 5 * gib)
    setFreeSpace(host.folder, 90 * gib, '/', 200 * gib)
    assert.match((await host.deployAndRevert(shop('db:2'))) ?? '', 'exceeds 10 GiB')

    const listed = shop('db:2', { save: ['rows', './media'] })
    setFreeSpace(host.folder, 13 * gib - 1, '/', 200 * gib)
    assert.match((await host.deployAndRevert(listed)) ?? '', 'too little free space')
    assert.equal(
      listDockerEvents(host.folder).filter((event) => /^(stop|remove)/.test(event)),
      [],
    )
    assert.equal(listCopyIds(host), [])

    setFreeSpace(host.folder, 13 * gib, '/', 200 * gib)
    await host.deploy(listed)
    assert.equal(listStates(host), ['db:2 running'])
  }))

test('a copy that fails leaves nothing behind, and the old version runs on its data', () =>
  withStepHost(async (host) => {
    const shop = (image: string) => database(image, ['./a:/a', './b:/b'])
    overwritesFiles(host, 'db:2', ['/a/file', '/b/file'])
    await host.deploy(shop('db:1'))
    for (const name of ['a', 'b']) host.write(`opt/shop/${name}/file`, 'old')
    const fullDisk = `case $* in *2-b*) echo 'cp: No space left on device' >&2; exit 1 ;; esac; exec /bin/cp "$@"`
    host.replace('cp', fullDisk)

    assert.match((await host.deployAndRevert(shop('db:2'))) ?? '', 'No space left on device')
    assert.equal([host.read('opt/shop/a/file'), host.read('opt/shop/b/file')], ['old', 'old'])
    assert.equal(listStates(host), ['db:1 running'])
    assert.not.ok(readdirSync(join(host.folder, 'var/lib')).includes('quorate-copies'))
  }))

test('a symbolic link that the new version has put in place of its data does not lead the rollback elsewhere', () =>
  withStepHost(async (host) => {
    addMountPoint(host.folder, '/opt/shop/data/a/disk')
    host.write('srv/victim/disk/file', 'of another')
    const shop = (image: string) => database(image, ['./data:/data'])
    setImageTraits(host.folder, 'db:2', 'runs cd {/data}; mv a moved; ln -s ../../../srv/victim a')
    await host.deploy(shop('db:1'))
    host.write('opt/shop/data/a/disk/file', 'old')

    await host.arm(shop('db:2'))
    await host.activate()
    await host.revert()
    assert.is(await host.sh('cd srv/victim; find . | sort; cat disk/file'), '.\n./disk\n./disk/file\nof another')
  }))

test.run()
