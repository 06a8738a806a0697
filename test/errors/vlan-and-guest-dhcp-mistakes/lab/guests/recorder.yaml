type: vm
vmid: 122
node: pve1
addresses:
  iot: 10.20.0.7
create:
  image: local:import/debian-13-genericcloud-amd64.qcow2
