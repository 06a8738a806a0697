/** What the comparison after the last step means for a destruction, and for the commits that follow. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { useAndClose } from '../../tools/closing.ts'
import { deploySmallLab, storagesFile } from '../destruction/small-lab.ts'

const container = (name: string, vmid: number, keys: object = {}) => {
  const guest = { type: 'lxc', vmid, node: 'pve1', addresses: { public: `192.0.2.${vmid}` }, create: {}, ...keys }
  return { [`guests/${name}.yaml`]: JSON.stringify(guest) }
}

/** The front end works while it has the port of the back end. */
const probe = [
  { title: 'it connects', withinSeconds: 0, run: ['sh', '-c', 'cd $QUORATE_ROOT; cmp etc/back etc/front'] },
]
const items = {
  back: { hosts: ['shop'], layer: 'monitoring', files: ['/etc/back'] },
  front: { hosts: ['shop'], layer: 'monitoring', files: ['/etc/front'], probe },
}

const startLab = () =>
  deploySmallLab({
    'services/proxmox.yaml': storagesFile('safe'),
    'services/custom.yaml': JSON.stringify(items),
    'files/shop/etc/back': '3000\n',
    'files/shop/etc/front': '3000\n',
    ...container('shop', 121),
    ...container('old', 122),
  })

test('a commit that breaks something destroys no guest, is not repeated, and is completed by a change elsewhere', () =>
  useAndClose(startLab(), async (bench) => {
    await bench.commit({ 'files/shop/etc/back': '3001\n', ...container('old', 122, { destroy: 'old' }) })
    const broken = await bench.deploy()
    assert.equal([broken.exit, broken.failure?.code, bench.isRunning(122)], [3, 'stopped-working', true])

    await bench.commit({ 'services/custom.yaml': `# A note.\n${JSON.stringify(items)}` })
    const repeated = await bench.deploy()
    assert.equal([repeated.exit, repeated.failure?.code], [4, 'deployment-held'])

    await bench.deployChange({ 'files/shop/etc/front': '3001\n' })
    assert.equal([bench.read('shop', 'etc/back'), bench.read('shop', 'etc/front')], ['3001\n', '3001\n'])
    assert.not.ok(bench.isRunning(122))
  }))

test('a new backup storage that is offline postpones a destruction until it is corrected', () =>
  useAndClose(startLab(), async (bench) => {
    const withAttic = (path: string) => {
      const service = JSON.parse(storagesFile('safe'))
      service.storage.attic = { nfs: { server: '192.0.2.8', export: path }, content: ['backup'] }
      return { 'services/proxmox.yaml': JSON.stringify(service) }
    }
    bench.write('pve1', 'run/sim/offline-attic', '/copies\n')
    await bench.commit({ ...withAttic('/cpies'), ...container('old', 122, { destroy: 'old' }) })
    const { exit, failure } = await bench.deploy()
    assert.equal([exit, failure?.code, bench.isRunning(122)], [4, 'not-working', true])

    await bench.deployChange(withAttic('/copies'))
    assert.not.ok(bench.isRunning(122))
  }))

test.run()
