peers:
  laptop: { publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE=, reach: [dns1] }
remoteAccess:
  port: 5410
  subnet: 10.0.0.0/16
  dns: [10.0.1]
  endpoints:
    pve1: vpn.example.com
    pve2: vpn.example.com:5410
    pve3: 192.0.2.300
    pve4: vpn.example.com:51804
