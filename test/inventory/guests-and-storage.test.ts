/** import never silently omits a storage, guest or address. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { importFromFiles, rootOwnedFile } from './import-from-files.ts'

const bridge = 'auto vmbr0\niface vmbr0 inet static\n  address 10.0.1.11/24\n  gateway 10.0.1.1\n  bridge-ports eno1\n'

function importOf(texts: Readonly<Record<string, string>>) {
  const all = { '/etc/network/interfaces': bridge, ...texts }
  const inventory = importFromFiles({
    pve1: Object.fromEntries(Object.entries(all).map(([path, text]) => [path, rootOwnedFile(text)])),
  })
  assert.equal(inventory.definition.errors, [])
  return { ...inventory, lab: inventory.definition.lab!, said: inventory.remarks.map(({ message }) => message) }
}

test('every kind of storage is in the lab, and deploying it changes nothing', () => {
  const sections = {
    'dir: local': 'path /var/lib/vz|content iso,vztmpl,backup,import|shared 0|prune-backups keep-all=1',
    'zfspool: local-zfs': 'pool rpool/data|sparse|mountpoint /rpool/data|content images,rootdir',
    'btrfs: butter': 'path /var/lib/pve/butter|content images',
    'lvm: big': 'vgname vg0|content images|shared 1',
    'nfs: nas': 'export /vz|path /mnt/pve/nas|server nas.example.org|content backup|options vers=4',
    'cifs: smb': 'path /mnt/pve/smb|server nas.example.org|share pve|username pve|content iso',
    'pbs: safe': 'datastore vms|server backup.example.org|username lab@pbs|content backup',
    'rbd: vms': 'pool vms|content images|krbd 0|monhost 10.0.3.1 10.0.3.2|username lab',
    'cephfs: files': 'path /mnt/pve/files|content iso',
    'novel: plugin': 'content images',
    'iscsi: san': 'portal san.example.org|target iqn.a|content none',
  }
  const text = Object.entries(sections).map(([head, keys]) => `${head}\n\t${keys.replaceAll('|', '\n\t')}\n`)
  const { lab, files, said } = importOf({ '/etc/pve/storage.cfg': text.join('\n') })
  const { storage } = lab.services['proxmox'] as { storage: Record<string, Record<string, unknown>> }
  const kindOf = (id: string) =>
    ['dir', 'zfspool', 'btrfs', 'lvm', 'nfs', 'cifs', 'rbd', 'cephfs', 'existing'].find(
      (kind) => kind in (storage[id] ?? {}),
    )
  assert.equal(
    Object.keys(sections).map((head) => kindOf(head.split(' ')[1]!)),
    ['dir', 'zfspool', 'btrfs', 'lvm', 'nfs', 'cifs', 'existing', 'rbd', 'cephfs', 'existing', undefined],
  )
  assert.is(files.find(({ path }) => path === '/etc/pve/storage.cfg')?.same, 'bytes')
  assert.match(said.at(-1) ?? '', /^the storage "san" is left unmanaged, because .* type "iscsi", .*"content": "none"/)
})

test('duplicate guest names, a second NIC in one network and a template are reported', () => {
  const nic = (number: number, last: number) =>
    `net${number}: name=eth${number},bridge=vmbr0,ip=10.0.1.${last}/24,gw=10.0.1.1\n`
  const guest = (name: string, rest: string) => `hostname: ${name}\nrootfs: tank:subvol,size=8G\n${rest}`
  const at = (vmid: number) => `/etc/pve/nodes/pve1/lxc/${vmid}.conf`
  const { lab, said } = importOf({
    [at(101)]: guest('web', `${nic(0, 31)}startup: order=2,up=30\nfeatures: mknod=1,nesting=1\n`),
    [at(102)]: guest('web', nic(0, 32)),
    [at(103)]: guest('db', `${nic(0, 33)}${nic(1, 34)}mp0: /srv,mp=/srv\n`),
    [at(104)]: guest('golden', `${nic(0, 35)}template: 1\n`),
    [at(105)]: guest('pve1', nic(0, 36)),
  })
  assert.equal(Object.keys(lab.hosts), ['db', 'pve1', 'pve1-105', 'web', 'web-102'])
  assert.is(lab.hosts['web']?.guest?.create?.order, 2)
  assert.equal(lab.hosts['db']?.guest?.create?.bindMounts, { '/srv': { source: '/srv' } })
  assert.equal(
    said.map((message) => message.replace(/in "\w+"$/, 'there')),
    [
      'the guest "web-102" (102) has its VMID in its name, because "web" is taken; it is not renamed in Proxmox VE',
      'the address 10.0.1.34/24 on vmbr0 of the guest "db" (103) was not imported, because the guest already has a NIC there',
      'the guest "golden" (104) was not imported, because it is a template',
      'the guest "pve1-105" (105) has its VMID in its name, because "pve1" is taken; it is not renamed in Proxmox VE',
    ],
  )
})

test('Open vSwitch options keep the spelling that Proxmox VE reads, and the port is not reported as missing', () => {
  const port =
    'auto vlan10\niface vlan10 inet static\n  address 10.0.1.11/24\n  gateway 10.0.1.1\n  ovs_type OVSIntPort\n  ovs_bridge vmbr0\n'
  const interfaces = `${port}\nauto vmbr0\niface vmbr0 inet manual\n  ovs_type OVSBridge\n  ovs_ports eno1 vlan10\n`
  const { sources, definition } = importOf({ '/etc/network/interfaces': interfaces })
  assert.match(sources.find(({ path }) => path === 'services/interfaces.yaml')?.text ?? '', 'ovs_type OVSBridge')
  assert.equal(
    definition.problems.filter(({ rule }) => rule === 'port-not-made'),
    [],
  )
})

test.run()
