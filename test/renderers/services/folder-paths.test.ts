/** A folder in a service's file is the same with doubled or trailing slashes, in the lab and on the node. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { indexCoManagedFiles, listSettingDifferences } from '../../../scripts/lib/hosts/state/setting-drift.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { importNodeWithGuests } from '../../inventory/guest-configs.ts'

const render = (end: string) =>
  renderGuestLab({
    'services/proxmox.yaml': `version: 9
storage:
  local: { dir: /var/lib/vz${end}, content: [iso, vztmpl] }
  pool: { btrfs: /srv${end}/pool${end}, content: [images] }
  nas: { nfs: { server: 192.0.2.5, export: /volume1/my backups${end} }, content: [backup] }
  smb: { cifs: { server: 192.0.2.6, share: files, subdir: /my isos${end} }, content: [iso] }
  ceph: { cephfs: { subdir: /pve${end} }, content: [iso] }
  local-lvm: { lvmthin: pve/data, content: [images, rootdir] }
`,
    'files/pve1/etc/motd': 'Hello\n',
    'services/custom.yaml': `motd: { title: Greeting, hosts: [pve1], layer: monitoring, files: [/etc/motd], directories: [/srv/data${end}] }\n`,
  }).hosts

test('a slash in the lab changes nothing that is deployed', () => {
  assert.equal(render('/'), render(''))
})

test('a slash on the node is not drift, but another folder is', () => {
  const file = indexCoManagedFiles(Object.values(render(''))).get('/etc/pve/storage.cfg')!
  const text = Object.values(file.entries ?? {}).join('\n')
  const listDrift = (end: string) =>
    listSettingDifferences(file, text.replaceAll(/^\t(?:export|path|subdir) .*/gm, `$&${end}`))
  assert.equal(listDrift('//'), [])
  assert.is(listDrift('/x').length, 8)
})

test('a storage whose folder ends with a slash is imported, and a deployment leaves it alone', () => {
  const { sources, files } = importNodeWithGuests({
    '/etc/pve/storage.cfg':
      'nfs: nas\n\texport /volume1/my backups/\n\tpath /mnt/pve/nas\n\tserver nas.example.org\n\tcontent backup\n',
  })
  const service: unknown = parse(sources.find(({ path }) => path === 'services/proxmox.yaml')?.text ?? '')
  assert.match(JSON.stringify(service), '"export":"/volume1/my backups"')
  assert.match(files.find(({ path }) => path === '/etc/pve/storage.cfg')?.same ?? '', /^(?:bytes|meaning)$/)
})

test.run()
