import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseMebibytes, formatMebibytes } from '../../scripts/lib/definition/resolve/mebibytes.ts'

test('memory is read in MiB, and written in the largest unit that fits', () => {
  for (const text of ['512MiB', '64GiB', '2TiB', '1536MiB']) assert.is(formatMebibytes(parseMebibytes(text)), text)
  assert.equal([parseMebibytes('64GiB'), formatMebibytes(0)], [65_536, '0MiB'])
})

test.run()
