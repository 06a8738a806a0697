# The same with another value for each setting, but for those to which the schema knows one.
guests/cloud1.yaml:
  create:
    image:
      url: https://images.example.com/a-2.img
      sha256: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
      storage: local
guests/cloud2.yaml:
  create:
    image:
      url: https://images.example.com/a-2.img
      sha512: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
    cloudInit: { packages: [tmux] }
guests/setup1.yaml:
  create:
    iso:
      url: https://images.example.com/a-2.iso
      sha256: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
      storage: local
guests/setup2.yaml:
  create:
    iso:
      url: https://images.example.com/a-2.iso
      sha512: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
guests/films.yaml:
  create:
    bindMounts: { /media: { source: /tank/films, options: { mountoptions: nodev } } }
    devices: { /dev/dri/renderD128: { uid: 2, gid: 44, mode: '0600' } }
    options: { tty: 3 }
guests/desk.yaml:
  create:
    cpu: x86-64-v3
    machine: pc-q35-9.0
    bootDisk: sata0
    disks: { scsi1: { disk: 6GiB, storage: local-lvm, options: { ssd: 0 } } }
    diskOptions: { cache: writeback }
    nodeDisks: { scsi2: { device: /dev/disk/by-id/ata-EXAMPLE_2, options: { serial: two } } }
    cdroms: { ide0: 'local:iso/drivers.iso' }
    pci:
      [
        { address: '0000:02:00', pcie: true, primaryGpu: true, romBar: false, mdev: nvidia-2 },
        { mapping: nic, options: { vendor-id: '0x10de' } },
      ]
    usb: [{ id: '1a86:7523', usb3: true }, { port: 1-3 }, { mapping: radio }]
guest-defaults.yaml:
  lxc: { create: { options: { cpuunits: 300 } } }
  vm: { create: { options: { cpuunits: 300 } } }
  tags: { large: { create: { cores: 3 } } }
guests/mapped.yaml:
  addresses: { iot: { bridge: vmbr2, options: { rate: 20 } } }
  create: { idmap: [u 1001 1001 1] }
networks.yaml: { iot: { vlan: 30, gateway: 10.20.0.254 } }
guests/sensor.yaml: { addresses: { iot: { mac: 'BC:24:11:00:00:07' } } }
guests/wiki.yaml:
  create:
    storage: fast
    disk: 12GiB
    swap: 1GiB
    template: debian-13-standard
    features: [keyctl, nesting]
    mounts: { /srv: { disk: 6GiB, storage: big, options: { acl: 0 } } }
guests/shop.yaml: { create: { image: 'local:import/other.qcow2' }, survives: { node: 2h }, after: [media] }
guests/media.yaml: { os: other }
services/groups.yaml:
  web: { guests: [wiki, shop, media], minimum: 2, probe: { port: 8080, http: /healthz, status: 204 } }
  api: { probe: { https: /readyz } }
services/proxmox.yaml:
  antiAffinity: { apps: [shop, media] }
  storage:
    big: { lvm: vg1 }
    butter: { btrfs: /srv/btrfs }
    ceph: { existing: iscsi }
    far: { rbd: { pool: disks, dataPool: wide, namespace: pve, krbd: false, monitors: [192.0.2.6], username: pve } }
    farfs: { cephfs: { name: shared, subdir: /pve, fuse: false, monitors: [192.0.2.6], username: pve } }
    smb: { cifs: { server: 192.0.2.8, share: vms, subdir: /pve, username: lab, domain: OFFICE } }
    safe:
      pbs:
        server: 192.0.2.9
        datastore: backups
        namespace: lab/vms
        username: pve@pbs!lab
        fingerprint: 01:11:22:33:44:55:66:77:88:99:aa:bb:cc:dd:ee:ff:00:11:22:33:44:55:66:77:88:99:aa:bb:cc:dd:ee:ff
  backups:
    {
      storage: share,
      jobs: { daily: nights, weekly: weekends },
      exclude: [901],
      at: '02:15',
      keep: { days: 4, weeks: 3, months: 2, years: 2 },
    }
