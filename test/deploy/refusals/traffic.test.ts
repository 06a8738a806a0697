/** Output of ss or ip that cannot be trusted is never taken for a host without connections. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  optionalCommandOutput,
  requiredCommandOutput,
  parseInterfaceAddresses,
  parseSsSocketTable,
} from '../../../scripts/lib/deploy/traffic/read-network.ts'

const sshd = 'tcp LISTEN 0 128 0.0.0.0:22 0.0.0.0:*\n'

test('the output of a failed command is not used', () => {
  const outputs = [{ name: 'sockets', exit: 1, stdout: '', stderr: 'no netlink' }]
  assert.throws(() => optionalCommandOutput(outputs, 'sockets', 'ss'), /ss failed \(exit 1\): no netlink/)
})

test('a missing required output is an error', () => {
  assert.throws(() => requiredCommandOutput([], 'sockets', 'ss'), /the output of ss is missing/)
})

test('an address list without any address is an error', () => {
  assert.throws(
    () => parseInterfaceAddresses([{ name: 'addresses', exit: 0, stdout: '', stderr: '' }]),
    /lists no address/,
  )
})

test('a socket of an unknown protocol is an error', () => {
  assert.throws(() => parseSsSocketTable(`${sshd}sctp ESTAB 0 0 192.0.2.11:5405 192.0.2.12:5405`), /cannot be parsed/)
})

test('a socket in an unknown state is an error', () => {
  assert.throws(() => parseSsSocketTable(`${sshd}tcp PAUSED 0 0 192.0.2.11:22 192.0.2.12:40000`), /cannot be parsed/)
})

test('a socket list without a listening TCP socket is an error', () => {
  assert.throws(() => parseSsSocketTable(''), /lists no listening TCP socket/)
})

test.run()
