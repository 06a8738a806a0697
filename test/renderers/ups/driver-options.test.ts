import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listDriverOptions } from '../../../renderers/ups/driver-options.ts'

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

test('a USB ID gets four digits, and a switch in place of a value becomes yes or no', () => {
  const listValues = (options: Parameters<typeof listDriverOptions>[0]) =>
    listDriverOptions(options).map(({ value }) => value)
  assert.equal(listValues({ productid: 2, synchronous: false, vendorid: '0x051d' }), ['0002', 'no', '051d'])
  assert.equal(listValues({ offdelay: 90, productid: '000[23]', synchronous: true, vendorid: '051D' }), [
    '90',
    '000[23]',
    'yes',
    '051D',
  ])
})

test.run()
