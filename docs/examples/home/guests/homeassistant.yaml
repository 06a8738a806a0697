type: vm
vmid: 120
node: pve3
os: other
memory: 4GiB
addresses: { iot: dhcp }
create:
  image:
    url: https://github.com/home-assistant/operating-system/releases/download/16.2/haos_ova-16.2.qcow2.xz
    sha256: '0000000000000000000000000000000000000000000000000000000000000000' # replace this
  storage: local-zfs
  disk: 32GiB
  cores: 2
  firmware: uefi
  machine: q35
  usb: [{ id: '10c4:ea60' }]
  options: { agent: 1 }
