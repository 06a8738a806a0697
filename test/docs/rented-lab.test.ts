/** Checks lab/ and its page without hosts. rented-lab-deployed.test.ts deploys it. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findBackupInterval } from '../../renderers/shared/model/backups.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { createTempFolder } from '../tools/folders.ts'
import { readPage, rentedLabPage } from './manual.ts'
import { quorate } from './typing.ts'

const folder = join(repositoryRoot, 'lab')
const sources = readLabSourceFiles(folder)

test('lab/ passes check without a warning', async () => {
  assert.match((await quorate(['check', '--lab', folder])).said, '; no problems')
})

test('every guest is created and backed up, and the desktops fail over', () => {
  const lab = parseValidLab(sources)
  for (const host of Object.values(lab.hosts)) {
    const { name, guest } = host
    if (guest === null) continue

    assert.ok(guest.create, name)
    assert.is(findBackupInterval(lab, host), name.startsWith('monitor') ? 'weekly' : 'daily', name)
    assert.is(guest.lossMinutes !== undefined, name.startsWith('vdi'), name)
  }
})

test('the page lists every file that has a placeholder', () => {
  const listed = [...readPage(rentedLabPage).matchAll(/^\| `(\S+)` /gm)].map(([, path = '']) => path)
  const placeholder = /example\.(?:com|net)|198\.51\.100\.|203\.0\.113\.|192\.0\.2\.|0{64}|Replace /
  const found = sources.filter(({ text }) => placeholder.test(text))

  assert.ok(found.length > 5)
  for (const { path } of found)
    assert.ok(
      listed.some((each) => path.startsWith(each)),
      path,
    )
  for (const path of listed) assert.ok(existsSync(join(folder, path)), path)
})

test('ZeroTier users may reach the addresses on the page, and the desktops ask both LDAP servers', async () => {
  const out = join(createTempFolder(), 'out')
  const { exit, said } = await quorate(['render', '--lab', folder, '--out', out])
  assert.is(exit, 0, said)
  const read = (path: string): string => readFileSync(join(out, path), 'utf8')

  const urls = [...readPage(rentedLabPage).matchAll(/`https?:\/\/([\d.]+)(?::(\d+))?`/g)]
  assert.is(urls.length, 3)
  const rules = read('pve1/etc/quorate/visitors.nft')
  for (const [, address, port = '80'] of urls)
    assert.match(rules, new RegExp(String.raw`daddr \{ ${address} \} tcp dport .* ${port}\b`))
  assert.match(rules, /daddr \{ 10\.0\.1\.1 \} tcp dport .* 3128\b/)

  assert.match(read('vdi1/etc/nslcd.conf'), /^uri ldaps:\/\/10\.0\.1\.55\n+uri ldaps:\/\/10\.0\.1\.56$/m)
})

test.run()
