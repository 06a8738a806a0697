id: 1
addresses:
  public: { port: eno1, address: 198.51.100.21/24, gateway: 198.51.100.1 }
