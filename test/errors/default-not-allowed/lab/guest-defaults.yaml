lxc:
  vmid: 200
