hosts: [n1]
servers: [198.51.100.123]
