public: { carrier: physical, subnets: [192.0.2.0/24] }
fast: { carrier: wireguard, subnets: [10.0.2.0/24, 'fd00:2::/64'] }
