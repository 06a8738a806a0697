id: 3
addresses:
  public: { port: eno1, address: 192.0.2.23/24, gateway: 192.0.2.1 }
  cluster: 10.7.0.13
  inner: 10.8.0.13
  fast: 10.9.0.13
