id: 3
addresses:
  public: { port: eno1, address: 198.51.100.23/24, gateway: 198.51.100.1 }
