# The same with another value for each setting, but for those to which the schema knows one: numbers, yes and no, and words of a list.
services/haproxy.yaml:
  hosts: [n1]
  frontends:
    files:
      backend: web
      routes: { files.front.example: web }
      listen: [{ network: rack, address: spare, port: 443, certificate: back }]
  backends:
    files:
      network: rack
      check: { path: /ready, host: others.front.example }
      tls: { name: others.front.example, caFile: other.pem }
      servers: { old: { address: 192.0.2.98 } }
  metrics: { network: rack }
  timeouts: { connect: 3s, client: 50s, server: 50s, request: 30s, tunnel: 5h, reload: 5h }
services/prometheus.yaml:
  network: rack
  servers: [n2]
  exporters: [n1]
  retention: 40d
  quorum: [n1]
  targets: { ups: { hosts: [n1], addresses: ['192.0.2.6:9199'], path: /ups } }
  rules: { Hot: { expr: node_hwmon_temp_celsius > 90, for: 6m, summary: it burns } }
  alertmanager: { webhook: { url: 'https://alerts.example.com/other' } }
services/zerotier.yaml:
  id: 8056c2e21c84a028
  subnets: [10.147.18.0/24]
  hosts: [n1]
  users: { anna: [87c29dbef7] }
  access:
    web: { address: spare }
    desk: { users: [ben], network: rack, hosts: [n1], tcp: [3390], udp: [3390] }
services/custom.yaml:
  page:
    title: Another page
    hosts: [n1]
    files: [{ path: /etc/other-page, mode: '0640', owner: 'root:mail', secrets: [word, other] }]
    packages: { systemd: /bin/sh }
    directories: [/root, { path: /var/other-pages, owner: 1000, mode: '0770' }]
    check: [{ title: It exists, run: [test, -d, /etc], exit: [0, 1], stdout: ^\s*$, stderrNot: fault }]
    onChange: [{ run: ['/bin/true'] }, { unit: other.service, do: restart }]
    onRemove: [{ run: ['/bin/true'] }, { unit: other.service, do: stop }]
    interrupts: [net:lan]
    needs: [net:rack]
    probe: [{ title: It exists, run: [test, -d, /etc], exit: [0, 1], stdout: ^\s*$, stderrNot: fault }]
