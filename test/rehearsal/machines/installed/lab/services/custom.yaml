relay:
  title: An instance that no action enables
  hosts: [n1]
  layer: monitoring
  files: [/etc/stunnel/relay.conf]
  packages: { stunnel4: /usr/bin/stunnel4 }
  onChange: [{ unit: stunnel@relay.service, do: restart }]
  probe: [{ title: stunnel listens, run: [ss, -Hltn], stdout: '127.0.0.1:7001' }]

mirror:
  title: A daemon that only a command names
  hosts: [n1]
  layer: monitoring
  files: [/etc/rsyncd.conf]
  packages: { rsync: /usr/bin/rsync }
  onChange: [{ run: [systemctl, restart, rsync] }]
  probe: [{ title: rsync lists its module, run: [rsync, '127.0.0.1::'], stdout: tmp }]
