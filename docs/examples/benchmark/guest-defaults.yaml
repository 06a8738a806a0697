# yaml-language-server: $schema=../../../lab.schema.json#/$defs/guest-defaults
tags:
  kubernetes:
    memory: 8GiB
    create:
      # A placeholder: use a dated Debian cloud image and its published checksum.
      image:
        url: https://images.example.com/debian-13-genericcloud-amd64-20261201.qcow2
        sha256: '0000000000000000000000000000000000000000000000000000000000000000'
      disk: 40GiB
      cores: 4
      cpu: x86-64-v3
      options: { balloon: 0 }
