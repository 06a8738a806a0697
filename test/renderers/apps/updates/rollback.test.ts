/** After a failed update, the old image starts on the old data, and the data of the attempt is kept. */
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  listDockerEvents,
  migratesData,
  runProjectByHand,
  setImageTraits,
} from '../../../deployment/simulated-docker.ts'
import { database, overwritesFiles } from './shop.ts'
import { withStepHost } from './step-host.ts'
import { describeTree, findMount, listCopyStates, listKeptTexts, listStates, volumePath } from './stored-data.ts'

const oddEntries = String.raw`
  for name in .hidden -rf -- ' space ' '*' '[a]' 'back\slash' 'x.~1~' copy "$(printf 'two\nlines')" "$(printf 'not\377utf8')"; do
    printf %s "$name" >"./$name"
  done
  mkdir -p empty private/deep; echo secret >private/deep/key; chmod 0400 private/deep/key; chmod 2750 private
  echo linked >first; ln first second; ln first private/third
  ln -s first relative; ln -s /nowhere dangling; ln -s private to-folder; mkfifo pipe
  touch -d 2001-02-03 first; chmod 0710 .`

test('volumes, folders and a single file return with their names, links, modes and times', () =>
  withStepHost(async (host) => {
    const mounts = ['rows:/rows', './files:/files', './state.db:/state.db', '/declared']
    const targets = ['/rows', '/files', '/declared', '/implied']
    const written = [...targets.map((target) => `${target}/first`), '/state.db']
    const damage = targets.map(
      (target) => `runs cd {${target}}; chmod 0777 .; rm -rf .hidden private; : >.added` as const,
    )
    setImageTraits(host.folder, 'db:1', 'volume /implied')
    overwritesFiles(host, 'db:2', written, 'volume /implied', ...damage, 'crashes')
    host.write('opt/shop/state.db', 'old state')
    await host.deploy(database('db:1', mounts))
    const findPlaces = () => Promise.all([...targets, '/state.db'].map((each) => findMount(host, 'shop-db-1', each)))
    const places = await findPlaces()
    for (const place of places.slice(0, -1)) await host.sh(`cd ${place}${oddEntries}`)
    const before = places.map((place) => describeTree(host, place))
    const inode = statSync(join(host.folder, 'opt/shop/files')).ino

    await host.deployAndRevert(database('db:2', mounts))
    assert.equal(listStates(host), ['db:1 running'])
    assert.equal(await findPlaces(), places)
    assert.equal(
      places.map((place) => describeTree(host, place)),
      before,
    )
    assert.is(statSync(join(host.folder, 'opt/shop/files')).ino, inode)
    assert.equal(listCopyStates(host), ['undone'])
    const kept = await host.sh('grep -rh ^db:2 var/lib/quorate-copies/shop/*/failed | sort -u')
    assert.equal(kept.split('\n'), written.map((file) => `db:2 ${file}`).toSorted())
  }))

test('a service whose image stays gets its old data too, and is stopped while that is copied or moved', () =>
  withStepHost(async (host) => {
    const shop = (web: string) => {
      const services = { db: { image: 'db:1', volumes: ['rows:/rows'] }, web: { image: web } }
      return database('', ['rows:/rows'], { services })
    }
    const rows = `${volumePath('shop_rows')}/table`
    await host.deploy(shop('web:1'))
    host.write(rows, 'old')
    const earlier = listDockerEvents(host.folder).length
    await host.arm(shop('web:2'))
    await host.activate()
    assert.ok(listDockerEvents(host.folder).slice(earlier).includes('stop shop-db-1'))
    host.write(rows, 'migrated over the network')

    await host.fireTimers()
    assert.equal(listStates(host), ['db:1 running', 'web:1 running'])
    assert.is(host.read(rows), 'old')
    assert.equal(listKeptTexts(host, 'failed'), ['migrated over the network'])
  }))

test('an image that moves its VOLUME fails the update, and the old image finds its rows', () =>
  withStepHost(async (host) => {
    setImageTraits(host.folder, 'db:17', 'volume /lib/db/data')
    overwritesFiles(host, 'db:18', ['/lib/db/table'], 'volume /lib/db')
    await host.deploy(database('db:17', []))
    host.write(`${await findMount(host, 'shop-db-1', '/lib/db/data')}/table`, 'rows')

    assert.match((await host.deployAndRevert(database('db:18', []))) ?? '', 'anonymous volume at db:/lib/db/data')
    assert.equal(listStates(host), ['db:17 running'])
    assert.is(host.read(`${await findMount(host, 'shop-db-1', '/lib/db/data')}/table`), 'rows')
    assert.match(await host.sh('grep -rh ^db:18 var/lib'), 'db:18 /lib/db/table')
  }))

test('an anonymous volume returns after the update has renamed its service, mounted something else there, or dropped it', () =>
  withStepHost(async (host) => {
    setImageTraits(host.folder, 'db:1', 'volume /rows')
    overwritesFiles(host, 'db:2', ['/rows/table'], 'volume /rows')
    await host.deploy(database('db:1', []))
    host.write(`${await findMount(host, 'shop-db-1', '/rows')}/table`, 'rows')

    const renamed = database('', [], { services: { store: { image: 'db:2' } } })
    const unsaved = { ...database('plain:2', []), keys: { save: [] } }
    for (const update of [renamed, database('db:2', ['named:/rows']), database('db:2', ['./rows:/rows']), unsaved]) {
      await host.deployAndRevert(update)
      assert.ok(listStates(host).includes('db:1 running'))
      assert.is(host.read(`${await findMount(host, 'shop-db-1', '/rows')}/table`), 'rows', update.compose)
    }
  }))

test('data that only the new version has is moved aside, so that the next attempt starts without it', () =>
  withStepHost(async (host) => {
    overwritesFiles(host, 'db:2', ['/index/a', '/uploads/b'], 'crashes')
    await host.deploy(database('db:1', []))
    await host.deployAndRevert(database('db:2', ['index:/index', './new/uploads:/uploads']))
    assert.equal([host.read(`${volumePath('shop_index')}/a`), host.read('opt/shop/new/uploads/b')], [null, null])
    assert.equal(listKeptTexts(host, 'failed'), ['db:2 /index/a', 'db:2 /uploads/b'])
  }))

test("the lab's files in a writable folder return too, also if the new version has rewritten them", () =>
  withStepHost(async (host) => {
    const mounts = ['.:/app']
    const old = { 'conf/changed.ini': 'old\n', 'conf/same.ini': 'same\n', 'gone/removed.ini': 'removed\n' }
    const next = { 'conf/changed.ini': 'new\n', 'conf/same.ini': 'same\n', 'fresh/added.ini': 'added\n' }
    overwritesFiles(
      host,
      'db:2',
      ['/app/conf/own.db', '/app/conf/same.ini', '/app/fresh/own.db', '/app/top.db'],
      'crashes',
    )
    await host.deploy({ ...database('db:1', mounts), files: old })
    await host.sh('cd opt/shop; echo own >conf/own.db; echo top >top.db; echo left >gone/own.db')
    const listFiles = () => host.sh('cd opt/shop; grep -r "" . | sort')
    const before = await listFiles()

    await host.deployAndRevert({ ...database('db:2', mounts), files: next })
    assert.is(await listFiles(), before)
    assert.equal(listStates(host), ['db:1 running'])
    assert.equal(listKeptTexts(host, 'failed'), [
      'db:2 /app/conf/own.db',
      'db:2 /app/conf/same.ini',
      'db:2 /app/fresh/own.db',
      'db:2 /app/top.db',
      'left',
    ])
  }))

test('a file of the lab that is mounted by itself returns, whether the step or the new version has changed it', () =>
  withStepHost(async (host) => {
    const mounts = ['./changed.ini:/changed.ini', './same.ini:/same.ini']
    overwritesFiles(host, 'db:2', ['/same.ini'], 'crashes')
    await host.deploy({ ...database('db:1', mounts), files: { 'changed.ini': 'old\n', 'same.ini': 'same\n' } })
    await host.deployAndRevert({ ...database('db:2', mounts), files: { 'changed.ini': 'new\n', 'same.ini': 'same\n' } })
    assert.is(await host.sh('cat opt/shop/changed.ini opt/shop/same.ini'), 'old\nsame')
  }))

test('an initial file that the new version has rewritten returns as the old version had it', () =>
  withStepHost(async (host) => {
    const shop = (image: string) => {
      const more = { files: { 'app.ini': 'seed\n' }, keys: { initial: ['app.ini'] } }
      return { ...database(image, ['./app.ini:/app.ini']), ...more }
    }
    overwritesFiles(host, 'db:2', ['/app.ini'], 'crashes')
    await host.deploy(shop('db:1'))
    host.write('opt/shop/app.ini', 'edited in the application')
    await host.deployAndRevert(shop('db:2'))
    assert.is(host.read('opt/shop/app.ini'), 'edited in the application')
  }))

test('a step that changes no image copies nothing, and its rollback leaves the data alone', () =>
  withStepHost(async (host) => {
    const rows = `${volumePath('shop_rows')}/table`
    await host.deploy(database('db:1', ['rows:/rows']))
    await host.arm(database('db:1', ['rows:/rows'], {}, 'unless-stopped'))
    await host.activate()
    host.write(rows, 'written meanwhile')
    await host.revert()
    assert.is(host.read(rows), 'written meanwhile')
    assert.not.ok(existsSync(join(host.folder, 'var/lib/quorate-copies')))
  }))

test('nothing undoes a confirmed update, and a revert that fails returns to the newer data', () =>
  withStepHost(async (host) => {
    const shop = (image: string) => database(image, ['./data:/data'])
    setImageTraits(host.folder, 'db:1', 'runs echo 1 >>{/data/starts}', migratesData('/data/format', 1))
    setImageTraits(host.folder, 'db:2', migratesData('/data/format', 2))
    await host.deploy(shop('db:1'))
    await host.deploy(shop('db:2'))
    host.write('opt/shop/data/order', 'placed under 2')
    const updated = describeTree(host, 'opt/shop/data/order')
    const assertUpdated = () => {
      assert.equal(listStates(host), ['db:2 running'])
      assert.equal(describeTree(host, 'opt/shop/data/order'), updated)
      assert.equal([host.read('opt/shop/data/format'), host.read('opt/shop/data/starts')], ['2\n', '1\n'])
    }

    await host.boot()
    await host.sh('quorate-app up shop; quorate-app prune; QUORATE_UNDO=complete quorate-app up shop')
    assertUpdated()

    await host.deployAndRevert(shop('db:1'))
    assertUpdated()
    assert.equal(listCopyStates(host), ['saved', 'undone'])
    assert.equal(listKeptTexts(host, 'copy'), ['1', '1'])
  }))

test('a tag that has moved is an update, and its rollback runs the image that the data belongs to', () =>
  withStepHost(async (host) => {
    setImageTraits(host.folder, 'db:1', migratesData('/data/format', 1))
    setImageTraits(host.folder, 'db:2', migratesData('/data/format', 2))
    setImageTraits(host.folder, 'db:latest', 'is db:1')
    await host.deploy(database('db:latest', ['./data:/data']))
    setImageTraits(host.folder, 'db:latest', 'is db:2')
    await host.sh('docker pull db:latest')

    await host.deployAndRevert(database('db:latest', ['./data:/data'], {}, 'unless-stopped'))
    assert.equal(listKeptTexts(host, 'failed'), ['2'])
    assert.is(host.read('opt/shop/data/format'), '1\n')
    assert.equal(listStates(host), ['db:latest running'])
  }))

for (const path of ['/opt/shop', '/srv/by-hand'])
  test(`a failed takeover with another image returns the project in ${path} to its own files and data`, () =>
    withStepHost(async (host) => {
      const mounts = ['rows:/rows', '/cache']
      setImageTraits(host.folder, 'db:1', migratesData('/rows/format', 1), migratesData('/cache/format', 1))
      setImageTraits(host.folder, 'db:2', migratesData('/rows/format', 2), migratesData('/cache/format', 2), 'crashes')
      runProjectByHand(host.folder, path, { 'compose.yaml': database('db:1', mounts).compose }, ['-p', 'shop'])

      await host.deployAndRevert(database('db:2', mounts))
      assert.equal(listStates(host), ['db:1 running'])
      assert.equal(listKeptTexts(host, 'failed'), ['2', '2'])
      assert.is(host.read(`${await findMount(host, 'shop-db-1', '/cache')}/format`), '1\n')
    }))

test.run()
