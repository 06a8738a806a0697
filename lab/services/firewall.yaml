# yaml-language-server: $schema=../../lab.schema.json#/$defs/firewall
# Only SSH and the VPNs are open to the internet. Reach the web interface through ZeroTier or an SSH tunnel.
hosts: [all]
docker: true
flows:
  # Anyone on the guest network can view metrics and alerts.
  dashboards:
    from: [services]
    to: [monitoring]
    tcp: [9090, 9093]
