/** The demo of a lab whose services need the NICs and cables that it describes. */
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { removeHostFolders } from '../deployment/remove-hosts.ts'
import { quorate } from '../docs/typing.ts'
import { addGuest, addSecondNetwork, patchService } from '../renderers/small-lab-patches.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { createTempFolder } from '../tools/folders.ts'

const folder = mkdtempSync(join(tmpdir(), 'quorate-installed-'))
test.after(() => removeHostFolders(folder))

test('virtual IPs deploy on a bridge, in a second network, and on the NIC of a guest', async () => {
  const routers = `
    front: { network: lan, address: front, id: 7, priorities: { n1: 200, n3: 100 } },
    store: { network: back, address: store, id: 8, priorities: { n1: 100, n2: 200 } },
    mail: { network: lan, address: mail, id: 9, interface: ens18, priorities: { mail: 100 } }`
  const files = buildSmallLab(
    'guests/web.yaml: null',
    // n3 keeps the bridge that the installer created.
    patchService('interfaces', 'hosts: [n1, n2]'),
    addGuest('mail', 1, 'n1'),
    ...addSecondNetwork([1, 2]),
    'networks.yaml: { lan: { virtual: { front: 10.9.0.8, mail: 10.9.0.9 } }, back: { virtual: { store: 10.9.5.8 } } }',
    patchService('keepalived', `routers: { ${routers.replaceAll('\n', '')} }`),
  )
  const lab = join(createTempFolder(), 'lab')
  for (const { path, text } of labValuesToSources(files)) writeWithFolders(join(lab, path), text)

  const { exit, said, out } = await quorate(['demo', '--lab', lab, '--folder', folder, '--json'])
  assert.is(exit, 0, said)
  const { hosts } = JSON.parse(out).outcomes.first
  assert.equal(
    ['mail', 'n1', 'n2', 'n3'].map((host) => hosts[host].outcome),
    ['applied', 'applied', 'applied', 'applied'],
  )
})

test.run()
