# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/firewall
hosts: [all]
docker: true
flows:
  # The Proxmox VE web interface is reachable from anywhere.
  web-interface:
    from: [anywhere]
    to: [nodes]
    tcp: [8006]
  # Anyone on the guest network can view metrics and alerts.
  dashboards:
    from: [services]
    to: [monitoring]
    tcp: [9090, 9093]
