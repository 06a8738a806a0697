id: 2
addresses:
  public: { port: eno1, address: 203.0.113.22/24, gateway: 203.0.113.1 }
  cluster: 10.7.0.12
  inner: 10.8.0.12
  fast: 10.9.0.12
