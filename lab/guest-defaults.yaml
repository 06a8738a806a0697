# yaml-language-server: $schema=../lab.schema.json#/$defs/guest-defaults
lxc:
  memory: 512MiB
  create: { storage: local-zfs, disk: 8GiB }
vm:
  create:
    storage: local-zfs
    # Replace the URL and the checksum with those of a dated Debian image.
    # Take "generic", because "genericcloud" lacks the drivers that a desktop needs.
    image:
      url: https://images.example.com/debian-13-generic-amd64.qcow2
      sha512: '00000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000'
tags:
  desktops:
    memory: 8GiB
    create: { disk: 64GiB, cores: 4 }
    # A desktop restarts on another node if its own fails. This arms the HA watchdog.
    survives: { node: 15m }
  kubernetes:
    memory: 8GiB
    create:
      disk: 40GiB
      cores: 4
      options: { balloon: 0 }
  monitoring:
    memory: 2GiB
    create: { disk: 32GiB }
    backup: weekly
