# A server that sends alerts to every kind of target: by file.
lab.yaml:
  name: alerts
  platform: debian
  debian: 13
  management: { network: lan }
  notify:
    admin:
      email:
        {
          to: [anna@example.com],
          from: lab@example.com,
          server: 'mail.example.com:25',
          starttls: true,
          caFile: root.pem,
        }
    relay: { email: { to: [anna@example.com], from: lab@example.com, server: 'mail.example.com:465', user: anna } }
    phone: { ntfy: { url: https://ntfy.example.com/lab, secretUrl: false, token: true, caFile: root.pem } }
    chat: { webhook: { url: https://chat.example.com/lab, secretUrl: false, token: true, caFile: root.pem } }
    friends: { discord: {} }
    team: { slack: {} }
    alive: { heartbeat: {} }
networks.yaml: { lan: { carrier: physical, subnets: [192.0.2.0/24] } }
nodes/n1.yaml:
  id: 1
  addresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }
files/root.pem: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
files/other.pem: "-----BEGIN CERTIFICATE-----\nBBBB\n-----END CERTIFICATE-----\n"
