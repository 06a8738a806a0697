/** An import of a server that already exposes a service warns of it, and writes a lab that passes `check`. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { importFromFiles, rootOwnedFile } from './import-from-files.ts'

function importResolver(address: string) {
  const interfaces = `auto eth0\niface eth0 inet static\n\taddress ${address}/24\n`
  const files = {
    '/etc/network/interfaces': rootOwnedFile(interfaces),
    '/etc/dnsmasq.conf': rootOwnedFile('interface=eth0\n'),
  }
  const { sources, definition } = importFromFiles({ a1: files }, 'debian')
  const { errors, acceptances } = parseAndValidateLab(sources, 'lab', renderers)
  assert.equal(errors, [])
  const isReported = definition.problems.some(({ rule }) => rule === 'service-exposed')
  return { isReported, accepted: acceptances.map(({ subject }) => subject) }
}

test('a resolver on a public address is reported and accepted, and one on a LAN is neither', () => {
  assert.equal(importResolver('5.9.0.11'), { isReported: true, accepted: ['dnsmasq.servers.a1'] })
  assert.equal(importResolver('10.4.0.11'), { isReported: false, accepted: [] })
})

test.run()
