/** nas serves the disks of wiki and files, and files serves a bind mount of app. blog only starts after nas. */
import { renderGuestLab } from './guest-lab.ts'

export const formatContainer = (vmid: number, node: string, create = 'storage: local-zfs', rest = '') =>
  `type: lxc\nvmid: ${vmid}\nnode: ${node}\naddresses: { public: 192.0.2.${vmid} }\n${rest}create: { ${create} }\n`

export const formatStorages = (server = 'nas') => `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  share: { nfs: { server: ${server}, ${/^\d/.test(server) ? '' : 'network: public, '}export: /tank }, content: [images, rootdir] }
  media: { nfs: { server: 192.0.2.120, export: /media }, content: [iso] }
`

export const storageLabFiles = {
  'services/proxmox.yaml': formatStorages(),
  'guests/nas.yaml': formatContainer(100, 'pve1'),
  'guests/wiki.yaml': formatContainer(110, 'pve2', 'storage: share'),
  'guests/files.yaml': formatContainer(120, 'pve1', 'storage: share'),
  'guests/app.yaml': formatContainer(
    130,
    'pve2',
    'storage: local-zfs, bindMounts: { /srv: { source: /mnt/pve/media/app } }',
  ),
  'guests/blog.yaml': formatContainer(140, 'pve2', 'storage: local-zfs', 'after: [nas]\n'),
}

export const renderStorageLab = (changed: Readonly<Record<string, string | null>> = {}) =>
  renderGuestLab({ ...storageLabFiles, ...changed })
