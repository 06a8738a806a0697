# The same with another value for each setting.
services/wireguard.yaml:
  over: rack
  networks: { fast: { port: 51920 } }
  peers:
    laptop:
      publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAI=
      address: 10.8.0.6
      reach: [{ to: [nodes], tcp: [8006], udp: [161] }]
  remoteAccess: { subnet: 10.8.0.0/23, endpoints: { n1: 10.0.2.11 }, dns: [10.0.3.54] }
