/** What happens to copies later: "restore" and "delete" by hand, and pruning. */
import { createHash } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { addMountPoint, setDaysAhead } from '../../../deployment/simulated-disks.ts'
import { migratesData, runProjectByHand, setImageTraits } from '../../../deployment/simulated-docker.ts'
import { database } from './shop.ts'
import { withStepHost, type StepHost } from './step-host.ts'
import { findMount, listCopyIds, listCopyStates, listKeptTexts, listStates, store } from './stored-data.ts'

const shop = (version: number) => database(`db:${version}`, ['./data:/data', './disk:/disk'])

/** Each version has a format of its own, in a folder, a mount point and an anonymous volume. */
function defineVersions(host: StepHost): void {
  addMountPoint(host.folder, '/opt/shop/disk')
  for (const version of [1, 2, 3, 4, 5]) {
    const migrations = ['/data', '/disk', '/rows'].map((folder) => migratesData(`${folder}/format`, version))
    setImageTraits(host.folder, `db:${version}`, 'volume /rows', ...migrations)
  }
}

async function readFormats(host: StepHost): Promise<string> {
  const folders = ['opt/shop/data', 'opt/shop/disk', await findMount(host, 'shop-db-1', '/rows')]
  return folders.map((folder) => host.read(`${folder}/format`)?.trim()).join(' ')
}

test('"restore" returns to a copy so that the revert works, and then to the data that it has moved aside', () =>
  withStepHost(async (host) => {
    defineVersions(host)
    await host.deploy(shop(1))
    await host.deploy(shop(2))
    const [copy = ''] = listCopyIds(host)
    assert.match(await host.sh('quorate-app copies shop'), `${copy}  copy of db:1`)

    await host.sh(`quorate-app restore shop ${copy}`)
    await host.boot()
    assert.equal(listStates(host), ['db:1 created'])
    await host.deploy(shop(1))
    assert.equal([listStates(host), await readFormats(host)], [['db:1 running'], '1 1 1'])
    assert.equal(listKeptTexts(host, 'copy'), ['1', '1'])

    await host.sh(`quorate-app restore shop ${listCopyIds(host)[1]}`)
    assert.is(await readFormats(host), '2 2 2')
    await host.deploy(shop(2))
    assert.equal(listStates(host), ['db:2 running'])
  }))

test('"restore" and "delete" refuse what is no copy, and the copy of an update that is not confirmed yet', () =>
  withStepHost(async (host) => {
    defineVersions(host)
    await host.deploy(shop(1))
    await host.arm(shop(2))
    await host.activate()
    const [copy = ''] = listCopyIds(host)
    for (const verb of ['restore', 'delete']) {
      for (const id of ["''", '..', '20200101-000000'])
        assert.match((await host.run(`quorate-app ${verb} shop ${id}`)).output, 'shop has no copy')
      assert.match((await host.run(`quorate-app ${verb} shop ${copy}`)).output, 'not confirmed yet')
    }

    await host.revert()
    assert.is(await readFormats(host), '1 1 1')
    await host.sh(`quorate-app delete shop ${copy}`)
    assert.is(await host.sh('find . -name "*quorate-copies"'), '')
    assert.equal([listStates(host), await readFormats(host)], [['db:1 running'], '1 1 1'])
  }))

/** Leaves the record that the deployer's pull does. */
async function pullAsQuorate(host: StepHost, image: string): Promise<void> {
  const line = await host.sh(
    `docker pull -q ${image} >/dev/null; echo $(date +%s) $(docker image inspect -f {{.Id}} ${image}) ${image}`,
  )
  host.write(`var/lib/quorate/pulled-images/${createHash('sha256').update(image).digest('hex')}`, `${line}\n`)
}

async function pruneAfter(host: StepHost, days: number): Promise<void> {
  setDaysAhead(host.folder, days)
  await host.sh('quorate-app prune')
}

const listImages = async (host: StepHost) =>
  (await host.sh("docker images --format '{{.Repository}}:{{.Tag}}' | grep -v none | sort")).split('\n')

test('copies, failed attempts and their images go after 14 days, except the newest, and what is not ours stays', () =>
  withStepHost(async (host) => {
    defineVersions(host)
    for (const image of ['db:1', 'db:2', 'db:3', 'db:4', 'db:5', 'lent:1', 'moved:1']) await pullAsQuorate(host, image)
    await host.sh('docker pull foreign:1; docker tag foreign:1 moved:1')
    runProjectByHand(host.folder, '/srv/other', { 'compose.yaml': database('lent:1', []).compose })
    for (const version of [1, 2, 3]) await host.deploy(shop(version))
    for (const version of [4, 5]) await host.deployAndRevert(shop(version))
    const foreign = [
      'var/lib/quorate-copies/notes.txt',
      `${store}/../19990101-000000/file`,
      'opt/shop/disk/.quorate-copies/shop/mine/file',
    ]
    for (const file of foreign) host.write(file, 'mine')
    const images = await listImages(host)

    await pruneAfter(host, 13)
    assert.equal(listCopyStates(host), ['saved', 'saved', 'undone', 'undone'])
    assert.equal(await listImages(host), images)

    for (const days of [15, 400]) {
      await pruneAfter(host, days)
      assert.equal(
        [listKeptTexts(host, 'copy'), listKeptTexts(host, 'failed')],
        [
          ['2', '2'],
          ['5', '5'],
        ],
      )
      assert.is(await host.sh('cat opt/shop/disk/.quorate-copies/shop/*/*/*/format'), '2\n5')
      assert.equal(await listImages(host), ['db:2', 'db:3', 'db:5', 'foreign:1', 'lent:1', 'moved:1'])
    }
    assert.equal(
      foreign.map((file) => host.read(file)),
      ['mine', 'mine', 'mine'],
    )
    assert.equal([listStates(host), await readFormats(host)], [['db:3 running'], '3 3 3'])
  }))

test('a folder that an administrator has put among the copies survives an update and pruning', () =>
  withStepHost(async (host) => {
    defineVersions(host)
    await host.deploy(shop(1))
    const foreign = [`${store}/2020-keep/copy/file`, `${store}/mine/file`]
    for (const file of foreign) host.write(file, 'mine')
    await host.deployAndRevert(shop(2))
    await pruneAfter(host, 400)
    assert.equal(
      foreign.map((file) => host.read(file)),
      ['mine', 'mine'],
    )
  }))

test.run()
