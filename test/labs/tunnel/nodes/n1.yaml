id: 1
addresses:
  public: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
  fast: [10.0.2.1, 'fd00:2::1']
