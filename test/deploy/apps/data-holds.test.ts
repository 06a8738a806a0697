/** When an update is held because of its data, and what the report then advises. No hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Application } from '../../../renderers/shared/model/application.ts'
import { listApplications } from '../../../scripts/lib/bundle/item-projects.ts'
import { findDataHold, maxUnlistedKib, type UpdateFacts } from '../../../scripts/lib/deploy/apps/data-holds.ts'
import { findMaxCopySeconds } from '../../../scripts/lib/deploy/apps/measure.ts'
import { parseCopyRecords } from '../../../scripts/lib/hosts/application-data/copies.ts'
import { parseDataDescription } from '../../../scripts/lib/hosts/application-data/description.ts'
import { describeDataScript } from '../../../renderers/shared/applications/data-request.ts'
import { renderAppLab } from '../../deployment/labs/app-lab.ts'

const gib = 2 ** 20
const store = '/var/lib/quorate-copies'
const compose = `services:
  web:
    image: shop/web:2.0
    volumes: ['./media:/media', './old, new:/odd', 'index:/srv/cache/index', 'true:/flag']
  db: { image: 'shop/db:1.0', volumes: ['data:/var/lib/db'] }
volumes: { data: {}, index: { name: search }, 'true': {} }
`

/** Also proves that `check` accepts the line. */
function render(saveLine?: string): Application {
  const apps = `shop: { hosts: [docker]${saveLine === undefined ? '' : `, ${saveLine}`} }\n`
  const lab = renderAppLab({ 'services/apps.yaml': apps, 'apps/shop/compose.yaml': compose })
  return listApplications(lab.hosts.docker)[0]!
}

function describe(sizes: Readonly<Record<string, number>>, freeKib: number, ...lines: readonly string[][]) {
  const items = Object.entries(sizes).map(([selector, kib]) => {
    const path = selector.startsWith('path:') ? selector.slice(5) : `/var/lib/docker/volumes/${selector}/_data`
    return ['data', selector, String(kib), '1', path, store, '-']
  })
  const needed = Object.values(sizes).reduce((sum, kib) => sum + kib, 0)
  const space = ['space', store, String(needed), String(freeKib), String(2 * gib)]
  return parseDataDescription([['update'], ...items, space, ...lines])
}

function hold(data: UpdateFacts['data'], others: Partial<UpdateFacts> = {}) {
  return findDataHold({
    host: 'docker',
    application: render(),
    data,
    inner: [],
    neighbors: [],
    earlier: [],
    copies: [],
    ...others,
  })
}

const tooLarge = ['hold', 'size']

test('the limit in the report is the one that the host enforces', () => {
  assert.match(describeDataScript, `max_unlisted_kib=${maxUnlistedKib} `)
})

test('large data is held with its sizes, and with a list of the smaller data in the terms of the lab', () => {
  const sizes = {
    'path:/opt/shop/media': 40 * gib,
    'volume:shop_data': 3 * gib,
    'volume:search': 2 * gib,
    'volume:shop_true': 1024,
    'path:/opt/shop/old, new': 2048,
    'mount:db:/var/log/db': 4096,
  }
  const found = hold(describe(sizes, 500 * gib, tooLarge))!
  assert.is(found.code, 'data-too-large')
  assert.match(found.what, 'shop has 45.0 GiB of data (./media 40.0 GiB, data 3.0 GiB, index 2.0 GiB, ')
  assert.is(found.saveLine, "save: ['true', './old, new', db:/var/log/db, index, data]")
  assert.match(found.next, 'which copies 5.0 GiB, so a rollback would not restore ./media 40.0 GiB')
  assert.equal(render(found.saveLine).save, Object.keys(sizes).slice(1).toSorted())
})

test('an entry that would take large data with it is left out', () => {
  const sizes = { 'mount:web:/srv/cache': 1024, 'volume:search': 11 * gib, 'volume:shop_data': gib }
  assert.is(hold(describe(sizes, 500 * gib, tooLarge))?.saveLine, 'save: [data]')
})

test('the list has no entry that check would refuse', () => {
  const sizes = {
    'volume:shop_gone': 8,
    'mount:gone:/x': 8,
    'path:/opt/shop/media/disk': 8,
    'path:/opt/shop/media': 11 * gib,
  }
  assert.is(hold(describe(sizes, 500 * gib, tooLarge))?.saveLine, 'save: []')
})

test('the list also fits the free space, and copying everything is offered only if that fits', () => {
  const sizes = { 'path:/opt/shop/media': 12 * gib, 'volume:shop_data': 6 * gib, 'volume:search': gib }
  const tight = hold(describe(sizes, 5 * gib, tooLarge))!
  assert.is(tight.saveLine, 'save: [index]')
  assert.not.match(tight.next, 'copies it all')
  assert.match(hold(describe(sizes, 21 * gib, tooLarge))!.next, '"save: [index, data, ./media]" copies it all')
})

test('a copy may use all but the reserve, and an empty one needs no space', () => {
  assert.is(hold(describe({ 'volume:shop_data': gib }, 3 * gib)), null)
  assert.is(hold(describe({ 'volume:shop_data': gib }, 3 * gib - 1))?.code, 'no-space-for-copy')
  assert.is(hold(describe({ 'volume:shop_data': 0 }, 0)), null)
})

test('the earlier updates of the run count, but only on the same file system', () => {
  const data = describe({ 'volume:shop_data': 2 * gib }, 5 * gib)
  const application = { ...render(), name: 'wiki' }
  assert.match(hold(data, { earlier: [{ application, data }] })!.what, 'this run first saves 2.0 GiB of wiki there')

  const spaces = data.spaces.map((space) => ({ ...space, store: '/srv/.quorate-copies' }))
  assert.is(hold(data, { earlier: [{ application, data: { ...data, spaces } }] }), null)
})

test('old copies are named, and deleting is advised only for as many as it takes', () => {
  const record = (heading: string, kib: number, extra = '') =>
    `copy ${heading}\ndata volume:x ${kib} 1 /x ${store} -\n${extra}`.replaceAll(' ', '\t')
  const copies = parseCopyRecords(
    record('wiki 20270103-100000 saved', gib) +
      record('shop 20270102-100000 saved', gib) +
      record('shop 20270101-100000 undone', gib, `manual\nfailed-size ${9 * gib}\n`) +
      record('shop 20270101-110000 returning', 9 * gib),
  )
  const found = hold(describe({ 'volume:shop_data': 2 * gib }, 3 * gib), { copies })!
  assert.match(found.what, 'the file system of /var/lib has 2.0 GiB of data (data 2.0 GiB) and 3.0 GiB free')
  assert.match(found.what, 'old copies take 2.0 GiB (shop 20270102-100000 1.0 GiB, wiki 20270103-100000 1.0 GiB)')
  assert.match(found.next, 'by at least 1.0 GiB (or run "quorate-app delete shop 20270102-100000" on docker')
  assert.not.match(hold(describe({ 'volume:shop_data': 4 * gib }, 3 * gib), { copies })!.next, 'delete')

  // The failed version has written much more than there was before.
  const grown = parseCopyRecords(record('shop 20270104-100000 undone', 8, `failed-in ${4 * gib} ${store}\n`))
  assert.match(hold(describe({ 'volume:shop_data': 4 * gib }, 3 * gib), { copies: grown })!.next, 'delete shop')
})

test('an entry that matches nothing holds the update, unless the new files declare it', () => {
  const unmatched = (selector: string) =>
    hold(describe({}, gib, ['unmatched', selector], ['unsaved', 'unlisted', 'mount:db:/var/log/db']))
  const found = unmatched('mount:db:/var/lgo')!
  assert.is(found.code, 'save-entry-unmatched')
  assert.match(`${found.what} ${found.next}`, /names db:\/var\/lgo, .* the list lacks db:\/var\/log\/db$/)
  assert.is(unmatched('path:/opt/shop/media'), null)
})

test('the timer allows for the size, the number of files and the time to stop', () => {
  const seconds = (kib: number, files: number, stopSeconds = 0) => {
    const data = parseDataDescription([['data', 'volume:x', String(kib), String(files), '/x', store, '-']])
    return findMaxCopySeconds({ data, stopSeconds })
  }
  assert.equal([seconds(10 * gib, 0), seconds(0, 1_000_000), seconds(0, 0, 130)], [537, 2500, 130])
})

test.run()
