# yaml-language-server: $schema=../lab.schema.json#/$defs/requirements
# Requirements for this lab. `quorate check` verifies each one.
- priority: must
  text: The cluster has three nodes.
  check: { nodes: 3 }

- priority: must
  text: It is hosted externally.
  check: { hosted: external }

- priority: must
  text: The nodes share an isolated network for the cluster's own traffic.
  check:
    network: { name: cluster, sharedBy: [nodes], isolated: true, onlyFor: corosync }

- priority: must
  text: The nodes share an isolated network for guests.
  check:
    network: { name: services, sharedBy: [nodes, guests], isolated: true }

- priority: could
  text: There is a shared network for storage.
  check:
    network: { name: storage, sharedBy: [nodes] }

- priority: wont
  text: Production services run here.
  check: { tagged: production }

- priority: must
  text: The nodes work as one.
  check: { quorum: [nodes] }

- priority: must
  text: Every service survives the failure of any one node.
  check: { survives: any-one-node }

- priority: could
  text: Users come from an LDAP provider.
  check: { users: external }
