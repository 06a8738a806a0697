# A cluster of Proxmox VE, with every setting that is about one: by file.
lab.yaml: { name: cluster, platform: proxmox, debian: 13, management: { network: public } }
networks.yaml:
  public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }
  inner: { carrier: tinc, subnets: [10.0.0.0/24] }
  storage: { carrier: physical, subnets: [10.0.3.0/24] }

nodes/pve1.yaml:
  id: 1
  addresses:
    public: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
    storage: { port: eno2, address: 10.0.3.11 }
    inner: 10.0.0.11
nodes/pve2.yaml:
  id: 2
  addresses:
    public: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
    storage: { port: eno2, address: 10.0.3.12 }
    inner: 10.0.0.12
nodes/pve3.yaml:
  id: 3
  addresses:
    public: { port: eno1, address: 192.0.2.13, gateway: 192.0.2.1 }
    storage: { port: eno2, address: 10.0.3.13 }
    inner: 10.0.0.13
guests/desk1.yaml: { type: vm, vmid: 101, node: pve2, tags: [desks], addresses: { public: 192.0.2.101 } }
guests/files1.yaml: { type: lxc, vmid: 102, node: pve3, addresses: { public: 192.0.2.102 } }

services/interfaces.yaml: { hosts: [nodes] }
services/tinc.yaml:
  over: public
  networks:
    inner:
      port: 655
      keys: on-host
      mode: router
      additions: true
      detours: true
      nodes: { pve1: { name: one, connect: [pve2], options: [Compression = 1] } }
services/corosync.yaml:
  cluster: cluster
  links: [inner, { network: public, number: 2, priority: 5, names: { pve1: pve1 } }]
  crypto: true
  token: 4000
  tokenCoefficient: 125
  consensus: 6000
  retransmits: 8
  pingInterval: 200
  pingTimeout: 2000
  votes: { pve1: 2 }
services/proxmox.yaml:
  version: 9
  datacenter:
    bandwidth: 40
    keyboard: de
    language: de
    console: html5
    migration: { network: inner, encrypted: false }
    macPrefix: 'BC:24:11:4'
    emailFrom: pve@example.com
    shutdown: migrate
  storage:
    vz: { dir: /srv/vz, shared: true, content: [iso, vztmpl, backup], nodes: [pve1] }
    fast: { lvmthin: pve/data, content: [images, rootdir] }
    tank: { zfspool: tank/vm, content: [images] }
    shared:
      {
        nfs: { network: storage, server: 10.0.3.5, export: /srv/vz },
        content: [images],
        options: { options: vers=4.1 },
      }
  realms:
    people:
      servers: [ldap1.example.com]
      port: 636
      mode: ldap+starttls
      verify: false
      baseDn: dc=example,dc=com
      userAttribute: uid
      bindDn: cn=proxmox,dc=example,dc=com
      filter: (memberOf=cn=lab,dc=example,dc=com)
      groupDn: ou=groups,dc=example,dc=com
      comment: Everybody
      default: true
      sync: { schedule: daily, scope: users, enableNew: false, removeVanished: [acl], enabled: false, job: nightly }
    sso:
      openid:
        issuerUrl: https://id.example.com
        clientId: pve
        clientSecret: false
        usernameClaim: username
        autocreate: true
        scopes: [email]
        groupsClaim: groups
        groupsAutocreate: true
        groupsOverwrite: true
        queryUserinfo: false
        prompt: login
        acrValues: [silver]
        audiences: [lab]
  users:
    eva@pve:
      existing: false
      enabled: false
      expires: 2099-01-01
      firstName: Eva
      lastName: Müller
      email: eva@example.com
      comment: 'Office: 100%'
      tokens:
        {
          cd: { existing: false },
          ci: { secret: tokens.first, privilegeSeparation: true, expires: 2098-01-01, comment: Builds },
        }
  groups: { admins: { comment: They mend it, members: [anna@people] } }
  roles: { Desk: [VM.Console, VM.Audit] }
  pools: { desks: { comment: For the office, guests: [desk1], storage: [fast] } }
  access:
    [{ path: /pool/desks, groups: [admins], users: [ben@pve], tokens: [eva@pve!ci], roles: [Desk], propagate: false }]
  ha:
    resources: { desk1: {}, files1: { state: stopped, storage: shared, restarts: 2, relocations: 2 } }
    placement: { disks: { guests: [files1], nodes: { pve3: 2, pve1: 1 }, only: true } }
  guests:
    { files1: { boot: true }, desk1: { display: spice, monitors: 2, audio: true, usb: 2, sharing: true, boot: true } }

requirements.yaml:
  - { priority: must, text: It has three nodes, check: { nodes: { atLeast: 3 } } }
  - { priority: could, text: It is hosted externally, check: { hosted: external } }
  - priority: could
    text: The nodes share a network for the cluster
    check: { network: { name: inner, sharedBy: [nodes], isolated: true, onlyFor: corosync } }
  - { priority: must, text: The nodes work as one, check: { quorum: [nodes] } }
  - { priority: could, text: Any node may die, check: { survives: any-one-node } }
  - { priority: could, text: Desks go on, check: { replicated: corosync } }
  - { priority: wont, text: Production runs here, check: { tagged: production } }
  - { priority: must, text: The doors are locked, check: { manual: { by: anna, on: '2026-11-23' } } }
  - { priority: could, text: Users come from elsewhere, check: { users: external } }
