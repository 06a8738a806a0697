# yaml-language-server: $schema=../../lab.schema.json#/$defs/firewall
hosts: [all]
docker: true
flows:
  # The Proxmox VE web interface and its SPICE proxy are reachable from anywhere.
  web-interface:
    from: [anywhere]
    to: [nodes]
    tcp: [8006, 3128]
  # Anyone on the guest network can view metrics and alerts.
  dashboards:
    from: [services]
    to: [monitoring]
    tcp: [9090, 9093]
