lan: { carrier: physical, subnets: [10.20.0.0/24], bridge: vmbr0 }
