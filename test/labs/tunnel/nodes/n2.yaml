id: 2
addresses:
  public: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
  fast: [10.0.2.2, 'fd00:2::2']
