/** The tinc.conf variables that users may set (tinc.conf(5), 1.0.36). tinc silently ignores unknown variables. */
export const tincConfVariables: readonly string[] = [
  'AddressFamily',
  'BindToAddress',
  'BindToInterface',
  'DecrementTTL',
  'DirectOnly',
  'Forwarding',
  'Hostnames',
  'IffOneQueue',
  'IndirectData',
  'KeyExpire',
  'LocalDiscovery',
  'MACExpire',
  'MaxTimeout',
  'PingInterval',
  'PingTimeout',
  'PriorityInheritance',
  'ProcessPriority',
  'ReplayWindow',
  'UDPRcvBuf',
  'UDPSndBuf',
]

/** Further variables that users may set with "additions: false". */
export const tincCustomOnlyVariables: readonly string[] = [
  'Broadcast',
  'Device',
  'DeviceType',
  'Interface',
  'Port',
  'PrivateKeyFile',
  'StrictSubnets',
  'TunnelServer',
]

/** The variables that users may set in a file in hosts/. */
export const tincHostFileVariables: readonly string[] = [
  'Address',
  'Cipher',
  'ClampMSS',
  'Compression',
  'Digest',
  'IndirectData',
  'MACLength',
  'PMTU',
  'PMTUDiscovery',
  'Port',
  'Subnet',
  'TCPOnly',
  'Weight',
]

/** Valid tinc variables that users must not set here, each with the reason. */
export const reservedTincVariables: Readonly<Record<string, string>> = {
  Broadcast: 'it has to be the same on all hosts at any time, or packets go in circles',
  ConnectTo: 'it is "connect" of a node, under "nodes"',
  Device: 'the interface is named after the network',
  DeviceType: 'the interface is named after the network',
  GraphDumpFile: 'it can run a command',
  Interface: 'it is the interface of the network, in networks.yaml',
  Mode: 'it is "mode", beside these options',
  Name: "it is made from the host's name",
  Port: 'it is the port of the network, beside these options',
  PrivateKey: 'a key is a secret',
  PrivateKeyFile: 'the key is in rsa_key.priv',
  Proxy: 'it can run a command',
  StrictSubnets: 'it needs subnets, which a switch does not have',
  TunnelServer: 'it hides the hosts from each other',
}
