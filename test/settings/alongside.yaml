# What has to change in the same commit as a setting, by its key: check says so where it does not. RFC 7396: null takes out.
lab.format: { changed: null } # There is one only.
lab.management: { changed: { services/sshd.yaml: { users: [root, anna, toor], listen: [rack, services] } } }
lab.management.user: { changed: { services/sshd.yaml: { users: [root, anna, toor] } } }
lab.management.network: { changed: { services/sshd.yaml: { listen: [lan, rack, services] } } }
proxmox.version: { changed: { lab.yaml: { debian: 12 } } }

networks.NAME.carrier:
  changed:
    nodes/n1.yaml: { addresses: { backup: { port: eno3, address: 10.0.2.11 } } }
    nodes/n2.yaml: { addresses: { backup: { port: eno3, address: 10.0.2.12 } } }
    services/tinc.yaml: { networks: { backup: null } }
  out: &backup
    networks.yaml: { backup: null }
    nodes/n1.yaml: { addresses: { backup: null } }
    nodes/n2.yaml: { addresses: { backup: null } }
    services/tinc.yaml: { networks: { backup: null } }
networks.NAME.subnets:
  out:
    networks.yaml: { backup: { subnets: null } }
    nodes/n1.yaml: { addresses: { backup: 10.0.2.11/24 } }
    nodes/n2.yaml: { addresses: { backup: 10.0.2.12/24 } }
networks.NAME.vlan: { out: { networks.yaml: { iot: { vlan: null, bridge: vnet1 } } } }
networks.NAME.router:
  out:
    networks.yaml: { services: { router: null } }
    services/keepalived.yaml: { routers: { services: null } }
networks.NAME.virtual:
  out:
    networks.yaml: { services: { virtual: null } }
    services/keepalived.yaml: { routers: { web: null, spare: null } }
    services/haproxy.yaml: null

nodes.id: { out: { nodes/pve3.yaml: null, guests/files1.yaml: { node: pve1 }, services/proxmox.yaml: { ha: null } } }
nodes.addresses:
  out: &n2
    nodes/n2.yaml: null
    guests/g2.yaml: { node: n1 }
    guests/g3.yaml: { node: n1 }
    services/keepalived.yaml:
      routers: { services: { priorities: { n2: null } }, web: { priorities: { n2: null } } }
nodes.addresses.NAME.port: { out: *n2 }
nodes.addresses.NAME.address: { out: *n2 }

guests.type:
  out: &files1
    guests/files1.yaml: null
    services/proxmox.yaml: { ha: null, guests: { files1: null } }
guests.vmid: { out: *files1 }

apps.NAME.hosts:
  out: { services/apps.yaml: null, apps/shop/compose.yaml: null, apps/shop/site.ini: null, apps/shop/users.ini: null }

corosync.device.votes: { changed: { services/corosync.yaml: { votes: { n1: 2 }, device: { algorithm: lms } } } }

custom.NAME.files.secrets: { changed: { files/nodes/etc/page.njk: "{{ secrets.word }} {{ secrets.other }}\n" } }
custom.NAME.files: { changed: { files/nodes/etc/other-page.njk: "{{ secrets.word }} {{ secrets.other }}\n" } }

dnsmasq.network:
  changed: { services/dnsmasq.yaml: { servers: { n2: { ranges: [10.0.3.100-10.0.3.149] } }, reservations: null } }

haproxy.frontends.NAME.listen.network: { changed: { networks.yaml: { rack: { virtual: { web: 10.0.3.2 } } } } }
haproxy.frontends.NAME.listen: { changed: &rack { networks.yaml: { rack: { virtual: { spare: 10.0.3.3 } } } } }
haproxy.frontends: { changed: *rack }
haproxy.frontends.NAME.mode:
  changed:
    services/haproxy.yaml:
      frontends: { files: { redirect: null, routes: null } }
      backends: { files: { mode: tcp } }
haproxy.backends.NAME.mode:
  changed: { services/haproxy.yaml: { frontends: { files: { mode: tcp, redirect: null, routes: null } } } }
haproxy.backends.NAME.network:
  changed: &server { services/haproxy.yaml: { backends: { files: { servers: { old: { address: 10.0.3.99 } } } } } }
haproxy.backends: { changed: *server }

k3s.network: { changed: { networks.yaml: { rack: { virtual: { web: 10.0.3.2 } } } } }
k3s.servers: { changed: { services/k3s.yaml: { agents: null } } }
k3s.agents: { changed: { services/k3s.yaml: { servers: [n2] } } }

keepalived.routers: { changed: { networks.yaml: { rack: { virtual: { web: 10.0.3.2 } } } } }
keepalived.routers.NAME.network: { changed: *rack }
keepalived.routers.NAME.address:
  changed:
    networks.yaml: { services: { virtual: { other: 10.0.1.4 } } }
    services/keepalived.yaml: { routers: { spare: { address: other } } }

prometheus.exporters: { changed: { services/prometheus.yaml: { quorum: [n1] } } }

proxmox.users.NAME.tokens.NAME.privilegeSeparation:
  changed: { lab.yaml: { acceptWarnings: [{ rule: token-permission-ignored, subject: proxmox, reason: A test }] } }

proxmox.storage: { changed: &share { services/proxmox.yaml: { storage: { shared: { nfs: { server: 10.0.0.6 } } } } } }
proxmox.storage.NAME.nfs: { changed: *share }
proxmox.storage.NAME.nfs.network: { changed: *share }
proxmox.storage.NAME.pbs:
  { out: &safe { services/proxmox.yaml: { storage: { safe: null }, backups: { storage: share } } } }
proxmox.storage.NAME.pbs.server: { out: *safe }
proxmox.storage.NAME.pbs.datastore: { out: *safe }
proxmox.storage.NAME.pbs.username: { out: *safe }
proxmox.backups:
  {
    out:
      &backups {
        services/proxmox.yaml: { backups: null },
        guests/shop.yaml: { backup: null },
        guests/mapped.yaml: { backup: null },
      },
  }
proxmox.backups.storage: { out: *backups }
proxmox.backups.keep.all:
  { changed: { services/proxmox.yaml: { backups: { keep: { days: null, weeks: null, months: null, years: null } } } } }
proxmox.guests.NAME.display:
  changed: &screen { services/proxmox.yaml: { guests: { desk1: { monitors: null, usb: null, sharing: null } } } }
proxmox.guests: { changed: *screen }

sshd.rootLogin: { changed: { lab.yaml: { management: { user: anna } } } }

tinc.over:
  out: &tinc
    networks.yaml: { services: { carrier: physical, interface: null }, backup: null }
    nodes/n1.yaml: { addresses: { backup: null, services: { port: eno3, address: 10.0.1.11 } } }
    nodes/n2.yaml: { addresses: { backup: null, services: { port: eno3, address: 10.0.1.12 } } }
    services/tinc.yaml: null
tinc.networks:
  changed: { services/tinc.yaml: { networks: { backup: { over: rack, keys: on-host } } } }
  out: *tinc
tinc.networks.NAME.port: { out: *backup }
wireguard.over:
  out: &tunnel
    networks.yaml: { fast: null }
    nodes/n1.yaml: { addresses: { fast: null } }
    nodes/n2.yaml: { addresses: { fast: null } }
    services/wireguard.yaml: null
wireguard.remoteAccess:
  { out: { services/wireguard.yaml: { remoteAccess: null, peers: { laptop: { address: null } } } } }
wireguard.remoteAccess.subnet:
  { out: { services/wireguard.yaml: { remoteAccess: { subnet: null }, peers: { laptop: { address: null } } } } }
wireguard.networks: { out: *tunnel }
wireguard.networks.NAME.port: { out: *tunnel }

guests.create.firmware: { changed: { guests/desk.yaml: { create: { secureBoot: false } } } }

acme.agreeToTerms: { changed: null, out: { services/acme.yaml: null, services/proxmox.yaml: { certificate: null } } } # It must be true.
# The web interface's certificate needs services/acme.yaml.
acme.email: &withoutAcme { out: { services/acme.yaml: null, services/proxmox.yaml: { certificate: null } } }
acme.certificates: *withoutAcme
acme.dns.NAME.cloudflare: *withoutAcme
acme.dns.NAME.rfc2136: *withoutAcme
acme.dns.NAME.rfc2136.server: *withoutAcme
acme.dns.NAME.rfc2136.key: *withoutAcme
acme.dns.NAME.script: *withoutAcme
acme.dns.NAME.script.file: *withoutAcme
acme.dns: { out: { services/acme.yaml: { certificates: { wiki: { dns: null } } } } }

lab.notify.NAME.ntfy.secretUrl: { changed: { lab.yaml: { notify: { phone: { ntfy: { url: null } } } } } }
lab.notify.NAME.webhook.secretUrl: { changed: { lab.yaml: { notify: { chat: { webhook: { url: null } } } } } }
lab.notify.NAME.ntfy.url: { out: { lab.yaml: { notify: { phone: { ntfy: { url: null, secretUrl: true } } } } } }
lab.notify.NAME.webhook.url: { out: { lab.yaml: { notify: { chat: { webhook: { url: null, secretUrl: true } } } } } }
guests.destroy: { changed: null, out: { guests/gone.yaml: { destroy: null, finalBackup: null } } }
