/** A small lab of two nodes that runs every service that can be removed on its own. */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { stripChecksDemoCannotSimulate } from '../../../scripts/cli/demo/unsimulated-services.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'

/** File contents by path relative to the lab's folder. Null removes a file. */
export type LabFileOverrides = Readonly<Record<string, string | null>>

const networks = `public: { carrier: physical }
services: { carrier: tinc, subnets: [10.0.1.0/24], bridge: vmbr1, mtu: 1400, router: 10.0.1.1, virtual: { api: 10.0.1.2 } }
`

/** In removal order: each service is listed before the services that it needs. */
export const removableServiceFiles: Readonly<Record<string, string>> = {
  k3s: `network: services
servers: [nodes]
api: api
datastore: ['http://10.0.1.11:2379']
`,
  etcd: 'cluster: small\nnetwork: services\nhosts: [n1]\nclients: members\n',
  haproxy: `hosts: [nodes]
frontends: { web: { listen: [{ network: services, port: 80 }], backend: web } }
backends: { web: { network: services, port: 8080, servers: { n1: {} } } }
`,
  prometheus: 'network: services\nservers: [nodes]\nexporters: [all]\n',
  zerotier: `id: 8056c2e21c84a027
subnets: [10.147.17.0/24]
hosts: [nodes]
users: { anna: [87c29dbef6] }
access: { web: { users: [anna], network: services, hosts: [nodes], tcp: [80] } }
`,
  slapd: 'hosts: [nodes]\nnetwork: services\nbase: dc=example,dc=lab\n',
  dnsmasq: 'network: services\nupstream: [198.51.100.53]\nservers: { n1: {} }\n',
  keepalived: `routers:
  services: { network: services, id: 10, priorities: { n1: 250 } }
  api: { network: services, address: api, id: 20, priorities: { n1: 250 } }
`,
  time: 'hosts: [nodes]\nservers: [ntp1.example.net]\n',
  hosts: 'network: public\nhosts: [nodes]\n',
  resolver: 'hosts: [nodes]\nservers: [198.51.100.53]\n',
  custom: `ports: { title: A person's own way in, hosts: [nodes], layer: access, files: [/etc/sudoers.d/anna] }
page: { title: A page, hosts: [nodes], layer: monitoring, files: [/etc/page] }
`,
  tinc: 'over: public\nnetworks: { services: { port: 656, keys: on-host } }\n',
  sysctl: 'forwarding: [nodes]\n',
  firewall: 'hosts: [nodes]\n',
  sshd: 'hosts: [nodes]\n',
  interfaces: 'hosts: [nodes]\n',
}

/** The nodes are n1, n2 and so on. The deployer uses port 2222, on which sshd listens only if it is configured to. */
export function renderAllServicesLab(nodes: readonly number[] = [1, 2], files: LabFileOverrides = {}): LabRendering {
  const nodeFiles = nodes.map((id) => {
    const address = `public: { port: eno1, address: 192.0.2.${10 + id}/24, gateway: 192.0.2.1 }`
    return [`nodes/n${id}.yaml`, `id: ${id}\naddresses: { ${address}, services: 10.0.1.${10 + id} }\n`] as const
  })
  const texts = {
    'lab.yaml': `name: small
platform: debian
management: { network: public, port: 2222 }
acceptWarnings: [{ rule: service-exposed, subject: k3s, reason: Some tests leave the firewall out. }]
`,
    'networks.yaml': networks,
    ...Object.fromEntries(nodeFiles),
    ...Object.fromEntries(Object.entries(removableServiceFiles).map(([name, text]) => [`services/${name}.yaml`, text])),
    'files/nodes/etc/sudoers.d/anna': 'anna ALL=(ALL) ALL\n',
    'files/nodes/etc/page': 'a page\n',
    ...files,
  }
  return stripChecksDemoCannotSimulate(renderLabFiles(texts))
}
