/** The order of a rebuild if the lab does not know that a disk was moved to the share of another guest. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRecovered, proxmoxFile, shopFile, withNewNodes } from './recovery-bench.ts'

test('a guest whose backup has a disk on the share of a later guest is restored after that guest', () =>
  withNewNodes(async (bench) => {
    const { storage } = JSON.parse(proxmoxFile()) as { readonly storage: object }
    const share = { nfs: { server: '192.0.2.120', export: '/tank' }, content: ['rootdir'] }
    await bench.commit({
      'services/proxmox.yaml': proxmoxFile({ storage: { ...storage, share } }),
      // As a router, wiki comes before the storage servers.
      'guests/shop.yaml': shopFile({
        after: [],
        addresses: { public: { address: '192.0.2.120', gateway: '192.0.2.110' } },
      }),
    })
    bench.sh('pve1', "sed -i 's/^mp0: [^:]*:/mp0: share:/' run/backups/safe.vzdump-lxc-110-*")
    // The share is online once shop runs.
    bench.sh('pve1', 'touch run/sim/offline-share')
    const timer = setInterval(() => {
      if (bench.read('pve2', 'run/guests/120') !== '') bench.sh('pve1', 'rm -f run/sim/offline-share')
    }, 200)
    const rebuilt = await bench.rebuild().finally(() => clearInterval(timer))
    assertRecovered(rebuilt, ['wiki restored', 'shop restored'])
    assert.match(rebuilt.printed, /shop +starting on pve2[^]*wiki +restoring/)
  }))

test.run()
