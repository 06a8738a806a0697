import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findMisreadDriverOptions, listDriverOptions } from '../../../renderers/ups/driver-options.ts'

test('a flag that is off is left out, because NUT turns it on whatever its value', () => {
  for (const name of ['ignorelb', 'nolock', 'pollonly', 'NoVendor', 'CS'])
    for (const value of ['off', 'OFF', 'No', 'false', 'False', false, 0])
      assert.equal(listDriverOptions({ [name]: value }), [], `${name}: ${value}`)
})

test('a flag that is on stays, and so does an option that takes "no" or 0 as its value', () => {
  assert.equal(listDriverOptions({ wait: 0, synchronous: 'no', pollonly: true, ignorelb: 'on', ondelay: 0 }), [
    { name: 'ignorelb', value: 'on' },
    { name: 'ondelay', value: '0' },
    { name: 'pollonly', value: null },
    { name: 'synchronous', value: 'no' },
    { name: 'wait', value: '0' },
  ])
})

test('a USB ID that cannot match, and a switch in place of a value, are reported', () => {
  const listHelp = (options: Parameters<typeof findMisreadDriverOptions>[0]) =>
    findMisreadDriverOptions(options).map(({ help }) => help)
  assert.equal(listHelp({ vendorid: '0x051d', productid: 2, synchronous: false }), [
    "write  vendorid: '051d'",
    "write  productid: '0002'",
    'write  synchronous: no',
  ])
  assert.equal(listHelp({ vendorid: '051D', productid: '000[23]', synchronous: 'no', offdelay: 90 }), [])
})

test.run()
