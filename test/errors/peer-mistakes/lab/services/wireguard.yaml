peers:
  laptop:
    publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE=
    address: 10.213.0.5
    reach: [dns3, cluster, public, { to: [dns1], tcp: [90-80] }]
  phone:
    publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE=
    address: 10.213.0.5
    reach: [dns1]
  tablet:
    publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAI=
    address: 10.213.0.1
    reach: [dns1]
