import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { stringify } from 'yaml'
import { generateDocsSitePages } from '../../scripts/lib/site/generate-pages.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { buildSiteInput } from './sized-lab.ts'

const node = (id: number) => ({
  id,
  memory: '32GiB',
  addresses: { lan: { port: 'eno1', address: `192.168.1.1${id}/24` } },
})

const lab: LabValues = {
  'lab.yaml': { name: 'home', platform: 'proxmox', debian: 13, management: { network: 'lan' }, format: 1 },
  'networks.yaml': { lan: { title: 'LAN', carrier: 'physical', subnets: ['192.168.1.0/24'], bridge: 'vmbr0' } },
  'nodes/pve1.yaml': node(1),
  'nodes/pve2.yaml': node(2),
  'nodes/pve3.yaml': node(3),
  'services/corosync.yaml': { cluster: 'home', links: ['lan'] },
  'services/proxmox.yaml': {
    version: 9,
    storage: {
      'local-zfs': { zfspool: 'rpool/data', content: ['images', 'rootdir'] },
      nas: { nfs: { server: '192.168.1.5', export: '/vms' }, content: ['images', 'rootdir', 'backup'] },
    },
    backups: { storage: 'nas' },
  },
  'guests/wiki.yaml': { type: 'lxc', vmid: 110, node: 'pve1', addresses: { lan: '192.168.1.20' }, create: {} },
}

/** The text of the wiki's page, after these changes to its file and to services/proxmox.yaml. */
function wikiPage(guest: LabValues[string], proxmox: LabValues[string] = {}): string {
  const values = applyMergePatch(lab, { 'guests/wiki.yaml': guest, 'services/proxmox.yaml': proxmox })
  const sources = Object.entries(values).map(([path, value]) => ({ path, text: stringify(value) }))
  const page = generateDocsSitePages(buildSiteInput(sources)).find(({ file }) => file === 'host-wiki.html')
  const [, content = ''] = page?.text.split('<main') ?? []
  return content.replaceAll(/<\/a\s*>/g, '').replaceAll(/(?:<[^>]*>|\s)+/g, ' ')
}

test('a guest without HA, backups or devices says so', () => {
  const text = wikiPage({ backup: false })
  assert.match(text, 'High availability None. The lab does not restart wiki on another node if pve1 fails.')
  assert.match(text, 'Backups None.')
  assert.match(text, 'first disk 8GiB local-zfs no Devices The lab passes no device')
  assert.match(wikiPage({ create: null }), 'Disks and devices The lab does not describe them')
})

test('an HA guest shows its failover nodes, and its replicas or shared storage', () => {
  const survives = { node: '15m' }
  assert.match(
    wikiPage({ survives }),
    'If pve1 fails HA restarts wiki on pve2 Failover nodes pve2, pve3 Replication to pve2, pve3 Data loss at most 15 min',
  )
  assert.match(wikiPage({ survives, create: { storage: 'nas' } }), 'because the disks are on shared storage Backups')
})

test('an HA guest that cannot start on another node shows why', () => {
  const text = wikiPage({}, { ha: { resources: { wiki: {} } } })
  assert.match(text, /If pve1 fails wiki would fail over to pve2, which has no access .* Failover nodes none/)
})

test('backups show their schedule, storage and retention', () => {
  assert.match(wikiPage({}, { backups: { all: true } }), 'daily at 02:30 Storage nas Retention 7 daily and 4 weekly')
  assert.match(
    wikiPage({ backup: 'weekly' }, { backups: { at: '04:00', keep: { months: 6 } } }),
    'weekly, on Sunday at 04:00 Storage nas Retention 6 monthly Disks',
  )
  assert.match(
    wikiPage({ backup: 'daily' }, { backups: { jobs: { daily: 'nightly' } } }),
    'Retention as set in the existing',
  )
})

test('the backups of a guest name what they leave out', () => {
  const create = { bindMounts: { '/music': { source: '/pool/music' } } }
  assert.match(wikiPage({ create }), '4 weekly In no backup the bind mount at /music (/pool/music) Disks')
  assert.match(wikiPage({ create: null, backup: 'daily' }), 'In no backup unknown')
})

test("a container's page lists its mounts, bind mounts and device nodes", () => {
  const create = {
    mounts: { '/srv': { disk: '50GiB', storage: 'nas', backup: false } },
    bindMounts: { '/media': { source: '/tank/media', readOnly: true } },
    devices: { '/dev/dri/renderD128': {} },
  }
  const text = wikiPage({ backup: 'daily', create })
  assert.match(text, 'first disk 8GiB local-zfs yes /srv 50GiB nas no')
  assert.match(text, 'Bind mount /tank/media at /media, read-only, not backed up Device node /dev/dri/renderD128')
})

test("a VM's page lists its disks, PCI and USB devices and node disks", () => {
  const create = {
    image: 'local:import/debian.qcow2',
    diskOptions: { backup: false },
    disks: { scsi1: { disk: '100GiB' } },
    pci: [{ address: '0000:01:00' }],
    usb: [{ mapping: 'zigbee' }],
    nodeDisks: { scsi2: { device: '/dev/disk/by-id/ata-EXAMPLE' } },
  }
  const text = wikiPage({ type: 'vm', backup: 'daily', create })
  assert.match(text, 'first disk 8GiB local-zfs no scsi1 100GiB local-zfs yes')
  assert.match(
    text,
    'PCI device 0000:01:00 USB device zigbee resource mapping Node disk /dev/disk/by-id/ata-EXAMPLE as scsi2, not backed up',
  )
})

test('the default size and storage are not claimed for a guest that already existed', () => {
  assert.match(wikiPage({ create: { existing: true } }), 'first disk not in the lab not in the lab')
})

test.run()
