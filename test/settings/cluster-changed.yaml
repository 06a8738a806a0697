# The same cluster with another value for each setting, but for those to which the schema knows one.
nodes/pve3.yaml: { id: 4 }
guests/files1.yaml: { type: vm, vmid: 103 }
requirements.yaml:
  - { priority: must, text: There are three nodes, check: { nodes: { atLeast: 3 } } }
  - { priority: could, text: It is hosted externally, check: { hosted: external } }
  - priority: could
    text: The nodes share a network for the cluster
    check: { network: { name: storage, sharedBy: [pve1], isolated: true, onlyFor: proxmox } }
  - { priority: must, text: The nodes work as one, check: { quorum: [pve1, pve2] } }
  - { priority: could, text: Any node may die, check: { survives: any-one-node } }
  - { priority: could, text: Desks go on, check: { replicated: tinc } }
  - { priority: wont, text: Production runs here, check: { tagged: desks } }
  - { priority: must, text: The doors are locked, check: { manual: { by: ben, on: '2026-11-24' } } }
  - { priority: could, text: Users come from elsewhere, check: { users: external } }
services/tinc.yaml:
  networks: { inner: { nodes: { pve1: { name: first, connect: [pve3], options: [Compression = 2] } } } }
services/corosync.yaml:
  cluster: other
  links: [inner, { network: storage, number: 2, priority: 6, names: { pve1: other } }]
  votes: { pve1: 3 }
services/proxmox.yaml:
  datacenter:
    keyboard: en-us
    language: fr
    migration: { network: storage }
    macPrefix: 'BC:24:11:5'
    emailFrom: root@example.com
  storage:
    vz: { dir: /srv/files, nodes: [pve2] }
    fast: { lvmthin: pve/fast }
    tank: { zfspool: tank/other }
    shared:
      {
        nfs: { network: inner, server: 10.0.3.6, export: /srv/other },
        content: [images, iso],
        options: { options: vers=4.2 },
      }
  realms:
    people:
      servers: [ldap2.example.com]
      baseDn: dc=example,dc=org
      userAttribute: cn
      bindDn: cn=other,dc=example,dc=com
      filter: (memberOf=cn=other,dc=example,dc=com)
      groupDn: ou=other,dc=example,dc=com
      comment: All
      sync: { schedule: weekly, scope: groups, removeVanished: [entry], job: weekly }
    sso:
      openid:
        issuerUrl: https://id.example.org
        clientId: other
        usernameClaim: preferred_username
        scopes: [profile]
        groupsClaim: teams
        prompt: consent
        acrValues: [gold]
        audiences: [other]
  users:
    eva@pve:
      expires: 2099-06-01
      firstName: Evi
      lastName: Meier
      email: evi@example.com
      comment: Workshop
      tokens: { ci: { secret: tokens.second, expires: 2098-06-01, comment: Tests } }
  groups: { admins: { comment: They look after it, members: [cleo@people] } }
  roles: { Desk: [VM.Console] }
  pools: { desks: { comment: For everybody, guests: [files1], storage: [tank] } }
  access:
    [{ path: /vms/101, groups: [others], users: [dora@pve], tokens: [eva@pve!cd], roles: [PVEVMUser], propagate: true }]
  ha:
    resources: { files1: { storage: fast } }
    placement: { disks: { guests: [desk1], nodes: { pve2: 1 } } }
