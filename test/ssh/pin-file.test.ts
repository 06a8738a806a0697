import { chmodSync, lstatSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { openKnownHostsFile } from '../../scripts/lib/ssh/trust/known-hosts-file.ts'
import { expectFailure, assertFailure } from '../tools/assert-refused.ts'
import { withTempFolder } from '../tools/folders.ts'

const withFile = (does: (folder: string, file: string) => Promise<void>) =>
  withTempFolder((folder) => does(folder, join(folder, 'known_hosts')))

test('a missing known_hosts file counts as empty, and is created when written', async () => {
  await withFile(async (folder, file) => {
    const pins = await openKnownHostsFile(file)
    assert.is(pins.text, '')
    await pins.replace('new\n')
    assert.is(readFileSync(file, 'utf8'), 'new\n')
    assert.equal(readdirSync(folder), ['known_hosts'])
  })
})

test('rewriting known_hosts preserves non-UTF-8 bytes, the mode and a symlink to the file', async () => {
  await withFile(async (folder, file) => {
    const old = Buffer.from([0x23, 0xe9, 0xff, 0x0a])
    writeFileSync(join(folder, 'kept'), old)
    chmodSync(join(folder, 'kept'), 0o600)
    symlinkSync('kept', file)
    const pins = await openKnownHostsFile(file)
    await pins.replace(`${pins.text}new\n`)
    assert.ok(lstatSync(file).isSymbolicLink())
    assert.equal(readFileSync(file), Buffer.concat([old, Buffer.from('new\n')]))
    assert.is(statSync(file).mode & 0o777, 0o600)
  })
})

test('a concurrent change to known_hosts is not overwritten', async () => {
  await withFile(async (folder, file) => {
    const pins = await openKnownHostsFile(file)
    writeFileSync(file, 'theirs\n')
    const { failure, exit } = await expectFailure(pins.replace('ours\n'))
    assertFailure(failure, 'concurrent-change')
    assert.is(failure.where, file)
    assert.is(exit, 4)
    assert.is(readFileSync(file, 'utf8'), 'theirs\n')
    assert.equal(readdirSync(folder), ['known_hosts'])
  })
})

test('an unwritable or unreadable known_hosts path gets its own error', async () => {
  await withFile(async (folder) => {
    const pins = await openKnownHostsFile(join(folder, 'no/known_hosts'))
    const { failure } = await expectFailure(pins.replace('x\n'))
    assertFailure(failure, 'known-hosts-unwritable', ['ENOENT'])
    assert.match(failure.next, '--known-hosts')
    assertFailure((await expectFailure(openKnownHostsFile(folder))).failure, 'known-hosts-unreadable', ['EISDIR'])
  })
})

test.run()
