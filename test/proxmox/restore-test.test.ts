/** The room for a container whose largest mount point is in no backup, on one real node. Its pool has 100 GiB. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('room for a restore')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const listVolumes = () => sh('cd /rpool; ls -d */subvol-*')
const proxmox = `version: 9
datacenter: { bandwidth: 1000 }
storage:
  local-zfs: { zfspool: rpool/data, content: [rootdir] }
  bulk: { zfspool: rpool/bulk, content: [rootdir] }
  safe: { dir: /mnt/rehearsal, content: [backup] }
backups: { storage: safe }
`
const mounts = '{ /srv: { disk: 1GiB }, /films: { disk: 800GiB, storage: bulk, backup: false } }'

test('a restore test needs no room for a mount point that is not in the backup, and creates none', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(1),
    'services/proxmox.yaml': proxmox,
    'guests/wiki.yaml': `type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\nbackup: daily\ncreate: { storage: local-zfs, disk: 2GiB, mounts: ${mounts} }\n`,
  })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh('zfs create rpool/bulk')
  user.commit()
  await user.deploy('--adopt')
  assert.match(
    await sh('vzdump 110 --storage safe --bwlimit 0 2>&1'),
    /excluding volume mount point mp\d \('\/films'\)/,
  )
  const volumes = await listVolumes()
  const restored = nodes.until('pve1', "grep '^rootfs: local-zfs:.*size=3G' /etc/pve/lxc/900000000.conf", 300)
  await Promise.all([user.quorate('restore-test wiki --apply'), restored])
  assert.is(await listVolumes(), volumes)
})

test('a restore names the room on each storage, and creates that mount point empty', async () => {
  await sh('pct stop 110; pct destroy 110')
  const { output } = await user.quorate('restore wiki')
  assert.match(output, 'up to 3.0 GiB on local-zfs')
  assert.match(output, 'up to 800.0 GiB on bulk')
  assert.match((await user.quorate('restore wiki --apply', 4)).output, '/films is not in the backup')
  assert.match(await sh('pct config 110'), /^mp\d: bulk:.*size=800G$/m)
})

test.after(() => nodes.twin.close())
test.run()
