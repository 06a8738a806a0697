/** Rented servers whose port becomes a bond, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { startEditedLab } from '../labs/edited-lab.ts'

test('a port becomes a bond and a port again; where nobody says of what it is made, one host alone is cut off and comes back', async () => {
  const lab = await startEditedLab(({ remove }) =>
    remove('files', 'guests', ...['custom', 'dnsmasq', 'keepalived'].map((name) => `services/${name}.yaml`)),
  )
  const onAll = (from: string | RegExp, to: string) => {
    for (const node of ['pve1', 'pve2', 'pve3']) lab.edit(`nodes/${node}.yaml`, from, to)
  }
  try {
    await lab.commit({ adopt: true })
    onAll('port: eno1', 'port: bond0')
    const cut = await lab.deploy()
    assert.is(cut.exit, 3)
    assert.is(Object.values(cut.hosts).filter(({ outcome }) => outcome === 'reverted').length, 1)
    onAll('port: bond0', 'port: bond0\n    bond: { ports: [eno1, eno2] }')
    await lab.commit()
    onAll('[eno1, eno2] }', '[eno1, eno2], mode: 802.3ad }')
    await lab.commit()
    onAll(/port: bond0\n.*/, 'port: eno1')
    await lab.commit()
  } finally {
    await lab.close()
  }
})

test.run()
