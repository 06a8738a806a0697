# yaml-language-server: $schema=../../lab.schema.json#/$defs/proxmox
version: 9
repository: no-subscription
datacenter:
  migration: { network: services }
storage:
  local: { dir: /var/lib/vz, content: [iso, vztmpl, backup, import, snippets] }
  local-zfs: { zfspool: rpool/data, sparse: true, content: [images, rootdir] }
  # The provider's backup space.
  offsite:
    nfs: { server: 203.0.113.50, export: /backups }
    content: [backup]
backups: { storage: offsite }
realms:
  people:
    servers: [10.0.1.55, 10.0.1.56]
    baseDn: ou=people,dc=example,dc=lab
    userAttribute: uid
    bindDn: cn=proxmox,dc=example,dc=lab
    filter: (memberOf=cn=lab,ou=groups,dc=example,dc=lab)
    groupDn: ou=groups,dc=example,dc=lab
    sync: { schedule: hourly }
roles:
  DesktopUser: [VM.Audit, VM.Console, VM.PowerMgmt]
# Each user may open only their own desktop.
access:
  - { path: /vms/121, users: [anna@people], roles: [DesktopUser] }
  - { path: /vms/122, users: [ben@people], roles: [DesktopUser] }
guests:
  desktops: { display: spice, audio: true, usb: 2 }
