id: 1
addresses:
  public: { port: eno1, address: 198.51.100.21/24, gateway: 198.51.100.1 }
  cluster: 10.7.0.11
  inner: 10.8.0.11
  fast: 10.9.0.11
