/** The destruction of the only HA guest turns HA off, and its return turns it on again. On simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { proxmoxFile, shopFile, startBenchForLab } from '../../procedures/restore/recovery-bench.ts'
import { useAndClose } from '../../tools/closing.ts'

const storage = { ...JSON.parse(proxmoxFile()).storage, fast: { zfspool: 'fast', content: ['images', 'rootdir'] } }
const create = { storage: 'fast', image: 'local:import/a.qcow2' }
const shop = (keys: object = {}) => ({
  'guests/shop.yaml': shopFile({ survives: { node: '15m' }, after: undefined, create, ...keys }),
})
const renewed = { vmid: 121 }
const files = {
  ...guestLabFiles,
  'guests/wiki.yaml': null,
  'nodes/pve3.yaml': 'id: 3\naddresses: { public: { port: eno1, address: 192.0.2.13, gateway: 192.0.2.1 } }\n',
  'services/proxmox.yaml': proxmoxFile({ storage, pools: undefined }),
  ...shop(),
}

test('the watchdog need not be accepted again when the last HA guest returns, unless 14 days have passed', () =>
  useAndClose(startBenchForLab(files), async (bench) => {
    const deploy = async (keys: object) => {
      await bench.commit(shop(keys))
      const { failure } = await bench.deploy()
      return [failure?.code, bench.read('pve1', 'etc/pve/ha/resources.cfg').match(/^vm: \d+/gm)]
    }
    assert.is((await bench.deploy({ acceptOutage: ['watchdog'] })).failure, null)

    assert.equal(await deploy({ destroy: 'shop' }), [undefined, null])
    assert.equal(await deploy({}), [undefined, ['vm: 120']])

    assert.equal(await deploy({ destroy: 'shop' }), [undefined, null])
    const path = 'etc/pve/quorate/destroyed/120'
    const record = bench.read('pve1', path)
    const at = new Date(Date.parse(JSON.parse(record).at) - 14 * 24 * 3_600_000)
    bench.write('pve1', path, `${JSON.stringify({ ...JSON.parse(record), at })}\n`)
    assert.equal(await deploy(renewed), ['risk-not-accepted', null])

    bench.write('pve1', path, record)
    assert.equal(await deploy(renewed), [undefined, ['vm: 121']])
  }))

test.run()
