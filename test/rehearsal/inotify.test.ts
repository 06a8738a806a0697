import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { raiseInotifyLimit } from '../../scripts/lib/rehearsal/machines/sandbox.ts'
import { withTempFolder } from '../tools/folders.ts'

test('the default inotify limit is raised with a notice, and a high enough limit is left alone', () =>
  withTempFolder(async (folder) => {
    const file = join(folder, 'max_user_instances')
    writeFileSync(file, '128\n')
    assert.match((await raiseInotifyLimit(file)) ?? '', 'from 128 to 1024')
    assert.is(readFileSync(file, 'utf8'), '1024')
    assert.is(await raiseInotifyLimit(file), null)
    writeFileSync(file, '8192\n')
    assert.is(await raiseInotifyLimit(file), null)
    assert.is(readFileSync(file, 'utf8'), '8192\n')
  }))

test.run()
