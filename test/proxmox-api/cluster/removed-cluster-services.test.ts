/** The files that a Proxmox VE cluster needs at every boot remain when their services are removed from the lab. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { startTestBench } from '../../deployment/bench.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { unneededForNodeTests, copyDemoLab } from '../../deployment/labs/demo-copy.ts'
import { renderers } from '../../../renderers/index.ts'
import { useAndClose } from '../../tools/closing.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const proxmox = `version: 9
storage: { local: { dir: /var/lib/vz, content: [iso, backup] } }
`

test('shared Proxmox VE files stay when their service is removed, and removing corosync from the lab is refused', async () => {
  const lab = copyDemoLab(...unneededForNodeTests)
  lab.write('services/proxmox.yaml', proxmox)
  const whole = await lab.rendered()
  await useAndClose(startTestBench(whole, 20, renderers, { configured: true }), async (bench) => {
    const read = (path: string) => readFileSync(join(bench.lab.folder('pve1'), path), 'utf8')
    await expectSuccess(bench.deploy(whole, { adopt: true }))
    const before = read('etc/pve/corosync.conf')
    const links = lab.read('services/corosync.yaml')
    lab.remove('services/corosync.yaml')
    const refused = await bench.deploy(await lab.rendered())
    assert.is(refused.exit, 4)
    assertFailure(refused.failure, 'no-safe-order', ['corosync'])
    assert.match(refused.failure?.next ?? '', 'quorate release pve1 pve2 pve3')
    lab.write('services/corosync.yaml', links)
    lab.remove('services/proxmox.yaml')
    const { left = [] } = await expectSuccess(bench.deploy(await lab.rendered()))
    assert.ok(left.some(({ path }) => path === '/etc/pve/storage.cfg'))
    const node = bench.lab.node('pve1')
    await node.kill()
    await node.boot()
    assert.is(read('etc/pve/corosync.conf'), before)
    assert.match(read('etc/pve/storage.cfg'), 'dir: local')
    assert.match(read('run/sim/units/corosync.service'), 'ActiveState=active')
    assert.ok(existsSync(join(bench.lab.folder('pve1'), 'etc/systemd/system/corosync.service.d/quorate.conf')))
  })
})

test.run()
