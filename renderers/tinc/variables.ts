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
export const handWrittenTincVariables: readonly string[] = [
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
export const tincHostVariables: readonly string[] = [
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
  Broadcast: 'packets would loop if it ever differed between hosts',
  ConnectTo: 'quorate generates it from each node\'s "connect" under "nodes"',
  Device: 'the interface is named after the network',
  DeviceType: 'the interface is named after the network',
  GraphDumpFile: 'it can run a command',
  Interface: "quorate generates it from the network's interface in networks.yaml",
  Mode: 'quorate generates it from the VPN\'s "mode"',
  Name: 'quorate generates it from the hostname',
  Port: 'quorate generates it from the VPN\'s "port"',
  PrivateKey: 'private keys must be stored as secrets',
  PrivateKeyFile: 'the key is always in rsa_key.priv',
  Proxy: 'it can run a command',
  StrictSubnets: 'it needs subnets, which are not used in switch mode',
  TunnelServer: 'it hides the hosts from each other',
}
