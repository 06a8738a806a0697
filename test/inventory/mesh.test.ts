/** Imports meshes without a switch. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listArrivalInterfaces } from '../../renderers/shared/network/node-links.ts'
import { importFromFiles, rootOwnedFile } from './import-from-files.ts'

const stanza = (name: string, address: string) => `auto ${name}\niface ${name} inet static\n address ${address}\n`

/** "ID" is replaced by each node's number. `live` is an address that only the kernel reports. */
function importMesh(stanzas: string, live?: string) {
  const text = `auto lo\niface lo inet loopback\n${stanza('eno1', '192.0.2.1ID/24')} gateway 192.0.2.1\n${stanzas}`
  const byNode = <T>(value: (id: string) => T) => Object.fromEntries(['1', '2', '3'].map((id) => [`n${id}`, value(id)]))
  const files = byNode((id) => ({ '/etc/network/interfaces': rootOwnedFile(text.replaceAll('ID', id)) }))
  const kernel = byNode((id) => (live === undefined ? [] : [{ interface: 'lo', address: live.replace('ID', id) }]))
  return importFromFiles(
    files,
    'proxmox',
    byNode((id) => `192.0.2.1${id}`),
    [],
    kernel,
  ).definition.lab!
}

const routed = '10.15.0.ID/32'
for (const [title, stanzas, network, interfaces, live] of [
  ['on lo', stanza('lo:0', routed), 'mesh', [null]],
  ['that the routing daemon sets', '', 'mesh', [null], routed],
  ['of a fabric', ['en5', 'en6', 'dummy_ring'].map((name) => stanza(name, routed)).join(''), 'dummy_ring', [null]],
  [
    'on two NICs',
    ['en5', 'en6'].map((name) => `${stanza(name, '10.15.0.ID/24')} mtu 65520\n`).join(''),
    'en5',
    ['en5', 'en6'],
  ],
] as const)
  test(`addresses ${title} become one network`, () => {
    const lab = importMesh(stanzas, live)
    assert.equal(Object.keys(lab.networks), [network, 'public'])
    for (const node of Object.values(lab.hosts)) {
      assert.is(node.addresses[network]?.addresses[0]?.ip, `10.15.0.${node.id}`)
      assert.equal(listArrivalInterfaces(lab, node, network), interfaces)
    }
  })

test('an anycast address on lo is not a network', () => {
  assert.equal(Object.keys(importMesh(stanza('lo:0', '10.15.0.9/32')).networks), ['public'])
})

test.run()
