id: 1
addresses: { lan: { port: eno1, address: 10.20.0.11, gateway: 10.20.0.1 } }
