type: lxc
vmid: 110
node: n3
addresses: { inner: 10.8.0.20 }
