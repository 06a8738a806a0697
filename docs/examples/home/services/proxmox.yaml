version: 9
repository: no-subscription
datacenter: { bandwidth: 50 }
storage:
  local: { dir: /var/lib/vz, content: [iso, vztmpl, backup, import, snippets] }
  local-zfs: { existing: zfspool, content: [images, rootdir] }
  nas:
    nfs: { server: 192.0.2.5, export: /volume1/backups }
    content: [backup]
backups: { storage: nas }
