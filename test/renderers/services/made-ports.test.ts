/** Tests virtual ports that are set up outside quorate: a bond, a VLAN or a VPN. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { interfaces } from '../../../renderers/interfaces/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { withLabValue } from '../changed.ts'
import { loadTestLab } from '../lab-folder.ts'

const example = await loadTestLab('example')
const withPort = (port: string): Lab => withLabValue(example, ['hosts', 'pve1', 'addresses', 'public', 'port'], port)
const found = (lab: Lab) => interfaces.problems(lab).map(({ rule, severity }) => `${severity} ${rule}`)

test('a port that somebody has to make is named, with the file that makes it', () => {
  for (const port of ['bond0', 'bond0.20', 'vlan100', 'wg0'])
    assert.equal(found(withPort(port)), ['warning port-not-made'])
  for (const port of ['eno1', 'enp3s0f1', 'eno1.100']) assert.equal(found(withPort(port)), [])
  assert.match(interfaces.problems(withPort('wg0'))[0]?.help ?? '', /interfaces\.d\/wg0 .*ip link add/)
  assert.match(interfaces.problems(withPort('bond0'))[0]?.help ?? '', 'bond: { ports: [eno1, eno2] }')
})

test('a bond whose ports are named needs nobody else, nor does a VLAN on it', () => {
  const bond = { ports: ['eno1', 'eno2'], mode: 'active-backup' }
  for (const port of ['bond0', 'bond0.20'])
    assert.equal(found(withLabValue(withPort(port), ['hosts', 'pve1', 'addresses', 'public', 'bond'], bond)), [])
})

test('nothing is said where a file of the lab makes it, for the host or a group that it is in', () => {
  const text = 'iface bond0 inet manual\n\tbond-slaves eno1 eno2\n'
  const having = (path: string) => ({ ...withPort('bond0'), files: { ...example.files, [path]: text } })
  assert.equal(found(having('pve1/etc/network/interfaces.d/bond0')), [])
  assert.equal(found(having('nodes/etc/network/interfaces.d/bonds')), [])
  assert.equal(found(having('pve2/etc/network/interfaces.d/bond0')), ['warning port-not-made'])
})

test.run()
