import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { mebibytes, written } from '../../scripts/lib/definition/resolve/mebibytes.ts'

test('memory is read in MiB, and written in the largest unit that fits', () => {
  for (const text of ['512MiB', '64GiB', '2TiB', '1536MiB']) assert.is(written(mebibytes(text)), text)
  assert.equal([mebibytes('64GiB'), written(0)], [65_536, '0MiB'])
})

test.run()
