/** Ceph storage on one real node. No Ceph runs, so `ceph` is a test double that only lists a pool and a file system. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser } from './harness/user.ts'

const test = sequentialSuite('Ceph storage')
let nodes: ProxmoxNodes

test('Proxmox VE accepts the storage, and the key files equal those of pvesm add', async () => {
  const user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  const sh = (script: string) => nodes.sh('pve1', script)
  await sh(`printf '[client.admin]\\n\\tkey = YWRtaW4ta2V5IQ==\\n\\tcaps mon = "allow *"\\n' >/etc/pve/priv/ceph.client.admin.keyring
    printf '#!/bin/sh\\necho %s\\n' "'[{\\"name\\":\\"vms\\"}]'" >/usr/local/bin/ceph; chmod +x /usr/local/bin/ceph
    perl -MPVE::CephConfig -e 'PVE::CephConfig::ceph_create_keyfile($_, "model") for qw(rbd cephfs)'
    cp /etc/pve/priv/ceph/model.keyring /etc/pve/priv/ceph/far.keyring`)
  const storage = {
    vms: { rbd: { pool: 'vms', krbd: true, namespace: 'lab' }, content: ['images', 'rootdir'] },
    files: { cephfs: { name: 'vms', subdir: '/pve', fuse: true }, content: ['iso', 'backup'] },
    far: { rbd: { pool: 'far', dataPool: 'ec', monitors: ['127.0.0.1:3300', '[::1]:3300'] }, content: ['images'] },
  }
  user.commit({ 'services/proxmox.yaml': JSON.stringify({ version: 9, storage }) })
  // Without Ceph, the storage cannot be online.
  const { output } = await user.quorate('deploy --apply --at HEAD', 4)
  assert.match(output, 'the new backup storage "files" is offline on pve1')
  assert.not.match(output, 'YWRtaW4')
  await sh('cd /etc/pve/priv/ceph; cmp vms.keyring model.keyring && cmp files.secret model.secret')
  const parsed = await sh('pvesm set vms --krbd 0 && pvesh get /storage --output-format json 2>&1')
  for (const part of ['"namespace":"lab"', '"fs-name":"vms"', '"data-pool":"ec"', '[::1]:3300', '"shared":1'])
    assert.ok(parsed.includes(part), `${part} is missing in ${parsed}`)
})

test.after(() => nodes.twin.close())
test.run()
