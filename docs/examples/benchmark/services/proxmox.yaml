# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/proxmox
version: 9
datacenter:
  console: html5
  migration: { network: services }
storage:
  local: { dir: /var/lib/vz, content: [iso, vztmpl, backup, import, snippets] }
realms:
  people:
    servers: [10.0.1.55, 10.0.1.56]
    # The nodes do not trust the LDAP server's private certificate.
    verify: false
    baseDn: ou=people,dc=example,dc=lab
    userAttribute: uid
    bindDn: cn=proxmox,dc=example,dc=lab
    filter: (memberOf=cn=lab,ou=groups,dc=example,dc=lab)
    groupDn: ou=groups,dc=example,dc=lab
    sync: { schedule: hourly }
guests:
  desktops: { display: spice, audio: true, usb: 2 }
