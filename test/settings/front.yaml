# What is shown to people, and who watches it, on two servers: by file.
lab.yaml: { name: front, platform: debian, debian: 13, management: { network: lan } }
networks.yaml:
  lan: { carrier: physical, subnets: [192.0.2.0/24], virtual: { web: 192.0.2.2, spare: 192.0.2.3 } }
  rack: { carrier: physical, subnets: [10.0.3.0/24] }
nodes/n1.yaml:
  id: 1
  addresses:
    lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.11 }
nodes/n2.yaml:
  id: 2
  addresses:
    lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.12 }
services/interfaces.yaml: { hosts: [nodes] }
services/keepalived.yaml:
  routers:
    web: { network: lan, address: web, id: 20, priorities: { n1: 250, n2: 230 } }
    spare: { network: lan, address: spare, id: 21, priorities: { n1: 250, n2: 230 } }
services/haproxy.yaml:
  hosts: [nodes]
  frontends:
    web: { listen: [{ network: lan, address: web, port: 80 }], backend: web }
    files:
      mode: http
      redirect: https
      backend: files
      routes: { files.front.example: files }
      listen: [{ network: lan, address: web, port: 443, certificate: front }]
  backends:
    web: { network: lan, port: 8080, servers: { n1: {} } }
    files:
      mode: http
      network: lan
      port: 8081
      balance: leastconn
      check: { path: /health, status: 204, host: files.front.example }
      needed: true
      tls: { name: files.front.example, caFile: root.pem, verify: true }
      servers: { n1: {}, old: { address: 192.0.2.99, port: 8082, weight: 2, backup: true } }
  metrics: { network: lan, port: 8405 }
  timeouts: { connect: 4s, client: 40s, server: 40s, request: 20s, tunnel: 4h, reload: 4h }
services/prometheus.yaml:
  network: lan
  servers: [n1]
  exporters: [nodes]
  interval: 20
  retention: 30d
  quorum: [nodes]
  diskFree: 15
  targets: { ups: { hosts: [nodes], port: 9199, addresses: ['192.0.2.5:9199'], path: /snmp, scheme: https } }
  rules: { Hot: { expr: node_hwmon_temp_celsius > 80, for: 5m, severity: critical, summary: too hot } }
  alertmanager: { webhook: { url: 'https://alerts.example.com/lab', token: true } }
services/zerotier.yaml:
  id: 8056c2e21c84a027
  subnets: [10.147.17.0/24]
  hosts: [nodes]
  users: { ben: [1d71939404], anna: [87c29dbef6] }
  access:
    web: { users: [anna], network: lan, address: web, tcp: [80] }
    desk: { users: [anna], network: lan, hosts: [n2], tcp: [3389], udp: [3389] }
services/custom.yaml:
  page:
    title: A page
    hosts: [nodes]
    layer: names
    files: [{ path: /etc/page, mode: '0600', owner: 'root:daemon', secrets: [word] }]
    packages: { systemd: /bin/systemctl }
    directories: [/etc, { path: /var/pages, owner: 'root:daemon', mode: '0750' }]
    check: [{ title: It is there, run: [test, -e, /etc], exit: [0], stdout: ^$, stderrNot: error, withinSeconds: 1 }]
    onChange: [{ run: ['true'] }, { unit: page.service, do: restart }]
    onRemove: [{ run: ['true'] }, { unit: page.service, do: stop }]
    interrupts: [net:rack]
    needs: [net:lan]
    maxSeconds: 4
    probe: [{ title: It is there, run: [test, -e, /etc], exit: [0], stdout: ^$, stderrNot: error, withinSeconds: 1 }]
    minimum: 1
    soak: 4
files/nodes/etc/page.njk: "{{ secrets.word }}\n"
files/nodes/etc/other-page.njk: "{{ secrets.word }}, too\n"
files/root.pem: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
files/other.pem: "-----BEGIN CERTIFICATE-----\nBBBB\n-----END CERTIFICATE-----\n"
