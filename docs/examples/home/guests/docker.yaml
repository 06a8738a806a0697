type: vm
vmid: 111
node: pve2
memory: 8GiB
addresses: { lan: 192.0.2.21 }
create:
  image: local:import/debian-13-genericcloud-amd64.qcow2
  storage: local-zfs
  disk: 64GiB
  cores: 4
  cloudInit:
    packages: [docker.io, docker-cli, docker-compose]
