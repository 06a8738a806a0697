# Servers of Proxmox VE, with guests that deployments make: by file.
lab.yaml: { name: guests, platform: proxmox, debian: 13, management: { network: lan } }
networks.yaml:
  lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }
  iot: { carrier: physical, subnets: [10.20.0.0/24], bridge: vmbr0, vlan: 20, gateway: 10.20.0.1 }
nodes/n1.yaml: { id: 1, addresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } } }
nodes/n2.yaml: { id: 2, addresses: { lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 } } }
guests/gone.yaml: { type: lxc, vmid: 199, node: n1, addresses: { lan: 192.0.2.199 }, destroy: gone, finalBackup: false }
guests/cloud1.yaml:
  type: vm
  vmid: 171
  node: n1
  addresses: { lan: 192.0.2.171 }
  create:
    image:
      url: https://images.example.com/a-1.img
      sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
      storage: butter
guests/cloud2.yaml:
  type: vm
  vmid: 172
  node: n1
  addresses: { lan: 192.0.2.172 }
  create:
    image:
      url: https://images.example.com/a-1.img
      sha512: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
    cloudInit: { packages: [htop] }
guests/setup1.yaml:
  type: vm
  vmid: 173
  node: n1
  addresses: { lan: 192.0.2.173 }
  create:
    iso:
      url: https://images.example.com/a-1.iso
      sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
      storage: butter
guests/setup2.yaml:
  type: vm
  vmid: 174
  node: n1
  addresses: { lan: 192.0.2.174 }
  create:
    iso:
      url: https://images.example.com/a-1.iso
      sha512: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
guests/copy.yaml:
  type: lxc
  vmid: 175
  node: n1
  addresses: { lan: 192.0.2.175 }
  create:
    clone: 9000
guests/old.yaml:
  type: lxc
  vmid: 176
  node: n1
  addresses: { lan: 192.0.2.176 }
  create:
    existing: true
guests/films.yaml:
  type: lxc
  vmid: 180
  node: n1
  addresses: { lan: 192.0.2.180 }
  create:
    privileged: true
    bindMounts: { /media: { source: /tank/media, readOnly: true, shared: true, options: { mountoptions: noatime } } }
    devices: { /dev/dri/renderD128: { uid: 1, gid: 104, mode: '0666', readOnly: true } }
    options: { tty: 1 }
guests/desk.yaml:
  type: vm
  vmid: 181
  node: n1
  addresses: { lan: 192.0.2.181 }
  create:
    image: local:import/debian-13-genericcloud-amd64.qcow2
    cpu: host
    machine: q35
    firmware: uefi
    secureBoot: true
    tpm: true
    bootDisk: virtio0
    disks: { scsi1: { disk: 4GiB, storage: tank, backup: false, options: { ssd: 1 } } }
    diskOptions: { cache: none }
    nodeDisks: { scsi2: { device: /dev/disk/by-id/ata-EXAMPLE_1, backup: true, options: { serial: one } } }
    cdroms: { ide0: none }
    pci:
      [
        { address: '0000:01:00', pcie: true, primaryGpu: true, romBar: false, mdev: nvidia-1 },
        { mapping: gpu, options: { vendor-id: '0x8086' } },
      ]
    usb: [{ id: '10c4:ea60', usb3: true }, { port: 1-2 }, { mapping: stick }]
guest-defaults.yaml:
  lxc: { create: { options: { cpuunits: 200 } } }
  vm: { create: { options: { cpuunits: 200 } } }
  tags: { large: { create: { cores: 2 } } }
guests/mapped.yaml:
  type: lxc
  vmid: 182
  node: n1
  tags: [large]
  backup: weekly
  addresses: { iot: { address: 10.20.0.182, bridge: vmbr1, vlan: 21, options: { rate: 10 } } }
  create: { storage: local-lvm, idmap: [u 1000 1000 1], startDelay: 5, shutdownTimeout: 90 }
guests/camera.yaml: { type: lxc, vmid: 140, node: n1, addresses: { iot: 10.20.0.5 }, create: { storage: local-lvm } }
guests/hub1.yaml: { type: vm, os: other, vmid: 201, node: n1, addresses: { lan: 192.0.2.201, iot: 10.20.0.201 } }
guests/hub2.yaml: { type: vm, os: other, vmid: 202, node: n2, addresses: { lan: 192.0.2.202, iot: 10.20.0.202 } }
guests/sensor.yaml:
  type: lxc
  vmid: 141
  node: n1
  addresses: { iot: { dhcp: true, address: 10.20.0.6, mac: 'BC:24:11:00:00:06' } }
  create: { storage: local-lvm }
guests/unrouted.yaml:
  type: lxc
  vmid: 149
  node: n1
  addresses: { iot: { address: 10.20.0.9, inherit: false } }
  create: { storage: local-lvm }
guests/wiki.yaml:
  type: lxc
  vmid: 110
  node: n1
  addresses: { lan: 192.0.2.110 }
  create:
    storage: local-lvm
    disk: 10GiB
    cores: 1
    swap: 256MiB
    template: debian-12-standard
    features: [nesting]
    mounts: { /srv: { disk: 4GiB, backup: false, storage: local-lvm, options: { acl: 1 } } }
    boot: false
    order: 2
    restart: false
guests/shop.yaml:
  type: vm
  vmid: 111
  node: n1
  addresses: { lan: 192.0.2.111 }
  create: { image: 'local:import/debian-13-genericcloud-amd64.qcow2' }
  survives: { node: 15m }
  backup: daily
  after: [wiki]
guests/media.yaml: { type: vm, vmid: 119, node: n2, os: ubuntu, addresses: { lan: 192.0.2.119 } }
services/groups.yaml:
  web: { guests: [wiki, media], minimum: 1, probe: { port: 80, http: /, status: 200 } }
  api: { guests: [shop, media], minimum: 1, probe: { port: 443, https: / } }
  hubs: { guests: [hub1, hub2], minimum: 1, probe: { network: iot, port: 1883 } }
services/interfaces.yaml: { hosts: [nodes], vlanAware: [vmbr0] }
services/proxmox.yaml:
  version: 9
  repository: no-subscription
  storage:
    tank: { zfspool: tank/vm, sparse: true, content: [images] }
    safe:
      pbs:
        server: backup.example.com
        datastore: vms
        namespace: lab
        username: pve@pbs
        encrypted: true
        fingerprint: 00:11:22:33:44:55:66:77:88:99:aa:bb:cc:dd:ee:ff:00:11:22:33:44:55:66:77:88:99:aa:bb:cc:dd:ee:ff
      content: [backup]
    big: { lvm: vg0, content: [rootdir] }
    butter: { btrfs: /srv/butter, content: [iso, import] }
    ceph: { existing: rbd, content: [rootdir] }
    far:
      rbd: { pool: vms, dataPool: ec, namespace: lab, krbd: true, monitors: [192.0.2.7], username: lab }
      content: [images]
    farfs:
      cephfs: { name: files, subdir: /lab, fuse: true, monitors: [192.0.2.7], username: lab }
      content: [iso]
    smb:
      cifs: { server: nas.example.com, share: pve, subdir: /lab, username: pve, domain: HOME }
      content: [iso]
    share: { dir: /mnt/share, shared: true, mountpoint: true, content: [backup] }
  antiAffinity: { apps: [wiki, media] }
  backups:
    {
      storage: safe,
      jobs: { daily: nightly, weekly: sundays },
      all: true,
      exclude: [900],
      at: '01:15',
      keep: { all: false, days: 3, weeks: 2, months: 1, years: 1 },
    }
