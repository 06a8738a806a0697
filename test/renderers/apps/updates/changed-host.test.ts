/** The way back when the host is no longer as the update found it. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { addMountPoint, setDaysAhead } from '../../../deployment/simulated-disks.ts'
import {
  listDockerEvents,
  migratesData,
  runProjectByHand,
  setImageTraits,
} from '../../../deployment/simulated-docker.ts'
import { database } from './shop.ts'
import { withStepHost, type StepHost } from './step-host.ts'
import { findMount, listCopyIds, listKeptTexts, listRecorded, listStates, store } from './stored-data.ts'

const shop = (tag: number | string) => database(`db:${tag}`, ['./data:/data'])
const readFormat = (host: StepHost) => host.read('opt/shop/data/format')?.trim()
const readImageId = (host: StepHost, image: string) => host.sh(`docker image inspect -f {{.Id}} ${image}`)

const withVersions = (use: (host: StepHost) => Promise<void>) => () =>
  withStepHost((host) => {
    for (const version of [1, 2, 3]) setImageTraits(host.folder, `db:${version}`, migratesData('/data/format', version))
    setImageTraits(host.folder, 'db:latest', 'is db:1')
    return use(host)
  })

async function moveTag(host: StepHost): Promise<void> {
  setImageTraits(host.folder, 'db:latest', 'is db:2')
  await host.sh('docker pull db:latest')
}

test(
  'a failed takeover runs the earlier image of a tag that has moved, and leaves the tag where it was',
  withVersions(async (host) => {
    runProjectByHand(host.folder, '/opt/shop', { 'compose.yaml': shop('latest').compose })
    await moveTag(host)
    const pulled = await readImageId(host, 'db:latest')
    await host.deployAndRevert(shop('latest'))
    assert.equal([readFormat(host), listKeptTexts(host, 'failed')], ['1', ['2']])
    assert.is(await readImageId(host, 'db:latest'), pulled)
  }),
)

test(
  'a rollback keeps an image that somebody has started since the last step',
  withVersions(async (host) => {
    await host.deploy(shop('latest'))
    await moveTag(host)
    await host.sh('cd opt/shop; docker compose up --detach; QUORATE_UNDO=complete quorate-app up shop')
    assert.equal([readFormat(host), listStates(host)], ['2', ['db:latest running']])
  }),
)

test(
  'the data returns even if the old image is gone, and a later commit deploys',
  withVersions(async (host) => {
    await host.deploy(shop(1))
    await host.arm(shop(2))
    await host.activate()
    await host.sh('docker image rm db:1')
    assert.ok((await host.revert()).includes('reverted'))
    assert.is(readFormat(host), '1')
    await host.deploy(shop(3))
    assert.equal([listStates(host), listKeptTexts(host, 'copy')], [['db:3 running'], ['1']])
  }),
)

test(
  'a rollback waits for a disk that is not mounted, and for nothing else after it was killed',
  withVersions(async (host) => {
    addMountPoint(host.folder, '/opt/shop/data')
    await host.deploy(shop(1))
    await host.arm(shop(2))
    await host.activate()
    await host.sh('mv opt/shop/data disk; mkdir opt/shop/data; mv proc/self/mountinfo mounts')
    assert.ok((await host.revert()).includes('stuck'))
    await host.sh('rmdir opt/shop/data; mv disk opt/shop/data; mv mounts proc/self/mountinfo')
    host.replace('quorate-app', 'exit 137')
    assert.ok((await host.revert()).includes('stuck'))
    host.replace('quorate-app', null)
    await host.revert()
    assert.equal([readFormat(host), listStates(host)], ['1', ['db:1 running']])
  }),
)

test(
  'the record says if the new version has changed or deleted a copy inside a mount point',
  withVersions(async (host) => {
    for (const name of ['changed', 'deleted']) {
      addMountPoint(host.folder, `/opt/shop/data/${name}`)
      for (const file of ['rows', 'index']) host.write(`opt/shop/data/${name}/${file}`, 'old')
    }
    await host.deploy(shop(1))
    await host.arm(shop(2))
    await host.activate()
    await host.sh('cd opt/shop/data; find changed -name index -delete; rm -r deleted/.quorate-copies')
    await host.revert()
    assert.equal(listRecorded(host, 'unsaved', 2), [
      'damaged path:/opt/shop/data/changed',
      'lost path:/opt/shop/data/deleted',
    ])
    assert.is(await host.sh('cd opt/shop/data; cat changed/rows deleted/rows'), 'oldold')
  }),
)

test(
  'the next attempt does not inherit the anonymous volume of a service that the failed one has added',
  withVersions(async (host) => {
    setImageTraits(host.folder, 'search:1', 'volume /index', 'runs echo attempt >>{/index/log}')
    const services = { db: { image: 'db:2', volumes: ['./data:/data'] }, search: { image: 'search:1' } }
    await host.deploy(shop(1))
    await host.deployAndRevert(database('', [], { services }))
    assert.equal(listKeptTexts(host, 'failed'), ['2', 'attempt'])
    await host.deploy(database('', [], { services }))
    assert.is(host.read(`${await findMount(host, 'shop-search-1', '/index')}/log`), 'attempt\n')
  }),
)

test(
  '"restore" spares a later mount and refuses data that is shared by now, and "delete" enters no mount',
  withVersions(async (host) => {
    await host.deploy(shop(1))
    await host.deploy(shop(2))
    const [copy = ''] = listCopyIds(host)
    await host.sh('mkdir -p srv; ln -s "$QUORATE_ROOT/opt/shop/data" srv/link')
    runProjectByHand(host.folder, '/srv/other', { 'compose.yaml': database('other:1', ['/srv/link:/data']).compose })
    assert.match((await host.run(`quorate-app restore shop ${copy}`)).output, '/opt/shop/data is now shared')
    await host.sh('docker rm --force other-db-1')

    addMountPoint(host.folder, '/opt/shop/data/photos')
    host.write('opt/shop/data/photos/cat.jpg', 'cat')
    await host.sh(`quorate-app restore shop ${copy}`)
    assert.equal([readFormat(host), host.read('opt/shop/data/photos/cat.jpg')], ['1', 'cat'])

    addMountPoint(host.folder, `/${store}/${copy}/copy/mounted`)
    assert.match((await host.run(`quorate-app delete shop ${copy}`)).output, 'stays until you unmount')
    assert.equal(listKeptTexts(host, 'copy'), ['1'])
    rmSync(join(host.folder, 'proc/self/mountinfo'))
    await host.sh(`quorate-app delete shop ${copy}`)
    assert.equal(listKeptTexts(host, 'copy'), [])
  }),
)

test(
  'an update that copies nothing stops no other service, cannot be restored, and displaces no copy',
  withVersions(async (host) => {
    const withCache = (version: number) => {
      const services = { db: { image: `db:${version}`, volumes: ['./data:/data'] }, cache: { image: 'cache:1' } }
      return database('', [], { services })
    }
    await host.deploy(withCache(1))
    await host.deploy(withCache(2))
    assert.is(await host.sh('find . -name .reserve'), '')
    const earlier = listDockerEvents(host.folder).length
    await host.deploy({ ...withCache(3), keys: { save: [] } })
    assert.not.ok(listDockerEvents(host.folder).slice(earlier).includes('stop shop-cache-1'))

    assert.match((await host.run(`quorate-app restore shop ${listCopyIds(host)[1]}`)).output, 'has no data')
    setDaysAhead(host.folder, 15)
    await host.sh('quorate-app prune')
    assert.equal(listKeptTexts(host, 'copy'), ['1'])
  }),
)

test(
  'a container that only failed its health check may still fail it after an update, but must not crash',
  withVersions(async (host) => {
    for (const image of ['db:1', 'db:3']) setImageTraits(host.folder, image, 'unhealthy')
    setImageTraits(host.folder, 'db:2', 'crashes')
    await host.deploy(shop(1))
    await host.arm(shop(2))
    await host.activate()
    assert.match((await host.run('quorate-app settled shop')).output, 'db keeps restarting')
    await host.revert()
    await host.deploy(shop(3))
    assert.is(await host.sh('quorate-app settled shop'), '')
  }),
)

test(
  'a health check gets only its own time, even if the step waits longer',
  withVersions(async (host) => {
    setImageTraits(host.folder, 'db:1', 'starting')
    await host.deploy(shop(1))
    assert.is((await host.run('quorate-app settled shop 3600')).exit, 1)
    setDaysAhead(host.folder, 1)
    assert.is((await host.run('quorate-app settled shop 3600')).exit, 3)
  }),
)

test(
  '"up" after "restore" starts the images of that copy',
  withVersions(async (host) => {
    await host.deploy(shop(1))
    await host.deploy(shop(2))
    await host.sh(`quorate-app restore shop ${listCopyIds(host)[0]}; quorate-app up shop`)
    assert.equal([readFormat(host), listStates(host)], ['1', ['db:1 running']])
    assert.match(await host.sh('quorate-app copies shop'), 'live data, replaced by a restore, of db:2')
  }),
)

test.run()
