/** What a report says about an application's data after a rollback, from the host's records. No hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listApplications } from '../../../scripts/lib/bundle/item-projects.ts'
import { describeRolledBackUpdate } from '../../../scripts/lib/engine/update-reports.ts'
import { parseCopyRecords } from '../../../scripts/lib/hosts/application-data/copies.ts'
import { renderAppLab } from '../../deployment/labs/app-lab.ts'

const application = listApplications(renderAppLab().hosts.docker)[0]!
const volume = 'data volume:shop_data 2048 3 /var/lib/docker/volumes/shop_data/_data /var/lib/quorate-copies -'
const generation = '000007-s0001'

function record(heading: string, from: string, to: string, ...lines: readonly string[]): string {
  const images = [`image db sha256:1 shop/db:${from}`, 'image web sha256:2 shop/web:1', `next db shop/db:${to}`]
  return [`copy ${heading}`, 'update', ...images, ...lines, ''].join('\n').replaceAll(' ', '\t')
}

function report(output: string | null, measured = record('shop - -', '1', '2', volume), isRolledBack = true) {
  const update = { host: 'docker', application, data: parseCopyRecords(measured)[0]! }
  const records = output === null ? null : parseCopyRecords(output)
  return describeRolledBackUpdate(update, records, { generation, isRolledBack, commit: 'c0ffee'.repeat(6) })
}

const failed = (from: string, to: string, ...lines: readonly string[]) =>
  record('shop 20270105-100000 undone', from, to, volume, `step ${generation}`, 'failed-size 3072', ...lines)

test('a restored update names the failed attempt on each file system, and what was not saved', () => {
  const media = 'absent path:/opt/shop/media 0 0 /opt/shop/media /opt/shop/media/.quorate-copies -'
  const found = report(failed('1', '2', media, 'unsaved outside path:/srv/films', 'unsaved external volume:nas'))
  assert.is(found.state, 'restored')
  assert.equal(found.lines, [
    'the data is restored to its state before the update',
    'the data of the failed attempt (3 MiB) is in /var/lib/quorate-copies/shop/20270105-100000/failed and /opt/shop/media/.quorate-copies/shop/20270105-100000/failed',
    "not saved, and so not restored: /srv/films (outside the project's folder), nas (an external volume)",
  ])
})

test('data whose copy the new version has deleted is not called restored', () => {
  const text = report(failed('1', '2', 'unsaved lost volume:shop_data')).lines.join('\n')
  assert.match(
    text,
    /^only part of the data is restored.*not restored: data \(the new version has deleted its copy\)$/s,
  )
})

test('data whose copy the new version has changed is to be checked', () => {
  const { lines, unsaved } = report(failed('1', '2', 'unsaved damaged volume:shop_data'))
  assert.match(lines.join('\n'), /^only part of the data is restored.*has changed, so check it: data$/s)
  assert.is(unsaved, undefined)
})

test('the data counts as untouched only if it had a copy to make, and the host has ended the rollback', () => {
  const older = record('shop 20270101-100000 undone', '1', '2', volume, 'step 000003-s0001')
  assert.is(report(older).state, 'untouched')
  assert.is(report(older, undefined, false).state, 'unknown')
  assert.is(report(null).state, 'unknown')

  const unlisted = report('', record('shop - -', '1', '2', 'unsaved unlisted volume:shop_data'))
  assert.equal([unlisted.state, unlisted.unsaved], ['not-saved', ['data (not listed under save)']])
})

test('no record but that of a finished rollback counts as restored', () => {
  for (const marker of ['saved', 'undoing', 'clearing', 'returning', 'of-a-later-version'])
    assert.is(report(failed('1', '2').replace('undone', marker)).state, 'unfinished', marker)
})

test('a failed revert names the newest copy that was made under that version', () => {
  const copies = [
    record('shop 20270101-100000 saved', '1', '2', volume),
    record('shop 20270102-100000 saved', '1', '2', volume),
    record('shop 20270103-100000 saved', '2', '3', volume),
    record('shop 20270103-110000 undone', '1', '3', volume),
    record('shop 20270103-120000 saved', '1', '3'),
    record('wiki 20270104-100000 saved', '1', '2', volume),
  ].join('')
  const found = report(copies + failed('3', '1'))
  assert.is(found.earlierCopy, '20270102-100000')
  assert.match(
    found.lines.join('\n'),
    'run "quorate-app restore shop 20270102-100000" on docker, and then "quorate deploy --apply --at c0ffeec"',
  )
  assert.is(report(copies + failed('3', '4')).earlierCopy, undefined)
  // A tag that was pulled again is no return to an older version.
  assert.is(report(copies + failed('1', '1')).earlierCopy, undefined)
})

test.run()
