# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/wireguard
peers:
  laptop:
    publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE=
    reach: [wiki, { to: [nodes], tcp: [22, 8006] }]
remoteAccess:
  endpoints: { home: 'vpn.example.com:51801' }
