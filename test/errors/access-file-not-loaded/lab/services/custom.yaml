router:
  title: Starting a running unit loads nothing
  hosts: [nodes]
  layer: router
  files: [/etc/nftables.conf, /etc/sysctl.d/60-forwarding.conf]
  onChange:
    - { unit: systemd-sysctl.service, do: restart }
    - { unit: nftables.service, do: start }

ignored:
  title: Names that the programs skip
  hosts: [nodes]
  layer: access
  files: [/etc/sudoers.d/anna.conf, /etc/ssh/sshd_config.d/tries]
