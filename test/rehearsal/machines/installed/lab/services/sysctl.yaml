values: { n1: { net.ipv4.tcp_mtu_probing: 2 } }
