public: { carrier: physical }
cluster: { carrier: tinc, subnets: [10.7.0.0/24], mtu: 1400 }
inner: { carrier: tinc, subnets: [10.8.0.0/24], mtu: 1400, bridge: br1, router: 10.8.0.1 }
fast: { carrier: wireguard, subnets: [10.9.0.0/24] }
