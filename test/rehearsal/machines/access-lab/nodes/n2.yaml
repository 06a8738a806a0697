id: 2
addresses:
  public: { port: eno1, address: 198.51.100.22/24, gateway: 198.51.100.1 }
