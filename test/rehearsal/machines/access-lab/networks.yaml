public: { carrier: physical, subnets: [198.51.100.0/24] }
