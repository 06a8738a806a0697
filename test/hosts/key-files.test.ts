/** Reads a host's list of key files. ssh/key-files.test.ts runs the script that prints it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readKeyFiles } from '../../scripts/lib/hosts/client/key-files.ts'
import { expectFailure } from '../tools/assert-refused.ts'

test('a list of key files that breaks off is not taken for the whole list', async () => {
  const run = () => Promise.resolve({ exit: 0, stdout: 'account root\n', stderr: '' })
  assert.match((await expectFailure(readKeyFiles({ host: 'box', run }, ['root']))).message, 'truncated')
})

test.run()
