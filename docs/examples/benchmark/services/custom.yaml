# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/custom
# Your own files. Their content is in lab/files/<host or group>/<path on the host>.
masquerade:
  title: Guests reach the internet through the node that is the router
  hosts: [nodes]
  layer: router
  files: [/etc/nftables.conf]
  packages: { nftables: /usr/sbin/nft }
  check:
    - title: nftables accepts the ruleset
      run: [nft, -c, -f, /etc/nftables.conf]
  onChange:
    - { unit: nftables.service, do: enable }
    - { unit: nftables.service, do: start }
    - { unit: nftables.service, do: reload }
  probe:
    - title: the guests' network is masqueraded
      run: [nft, list, table, ip, quorate_router]
      stdout: masquerade
