import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { parseImportHostArguments } from '../../scripts/lib/inventory/host-arguments.ts'

test('a host argument is NAME=ADDRESS or a DNS name', () => {
  assert.equal(parseImportHostArguments(['pve1=198.51.100.11', 'pve2.example.net'], 'root', 22), {
    pve1: { addresses: ['198.51.100.11'], port: 22, user: 'root', via: [] },
    pve2: { addresses: ['pve2.example.net'], port: 22, user: 'root', via: [] },
  })
})

test('a host with a private address is reached through the hosts with public addresses, if there are any', () => {
  const { dns1 } = parseImportHostArguments(['pve1=198.51.100.11', 'dns1=10.0.1.53'], 'root', 22)
  assert.equal(dns1?.via, ['pve1'])
  const { pve1 } = parseImportHostArguments(['pve1=10.0.0.1', 'dns1=10.0.1.53'], 'root', 22)
  assert.equal(pve1?.via, [])
})

for (const words of [
  ['=10.0.0.1'],
  ['pve_1=10.0.0.1'],
  ['PVE=10.0.0.1', 'pve=10.0.0.2'],
  ['pve1=-oProxyCommand'],
  ['10.0.0.1'],
  ['a=10.0.0.1', 'a=10.0.0.2'],
  ['a=1.2.3.4 x'],
]) {
  test(`the host arguments ${JSON.stringify(words)} are refused`, () => {
    assert.throws(
      () => parseImportHostArguments(words, 'root', 22),
      (error: unknown) => error instanceof FailureError && error.exit === 2,
    )
  })
}

test.run()
