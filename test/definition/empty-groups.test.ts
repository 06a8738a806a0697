/** A lab that has no guest, or no longer has one, may still name the group "guests". */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { addVpn, patchService } from '../renderers/small-lab-patches.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'
import { renderLabFiles } from './valid-lab.ts'

const peer = `peers: { phone: { publicKey: ${'E'.repeat(43)}=, reach: HOSTS } }`

/** HOSTS is a list of hosts and groups. */
const services: readonly (readonly [service: string, keys: string, ...others: string[]])[] = [
  ['ceph', 'network: lan, monitors: [nodes], osds: [nodes], clients: HOSTS'],
  ['custom', 'tools: { hosts: HOSTS, packages: [tmux] }'],
  ['etcd', 'cluster: data, network: lan, clients: anybody, hosts: HOSTS'],
  ['firewall', 'hosts: HOSTS'],
  ['firewall', 'hosts: [nodes], flows: { db: { from: HOSTS, to: [n1], tcp: [5432] } }'],
  ['firewall', 'hosts: [nodes], flows: { db: { from: [lan], to: HOSTS, tcp: [5432] } }'],
  ['firewall', 'hosts: [nodes], management: HOSTS'],
  ['hosts', 'network: lan, hosts: HOSTS'],
  ['k3s', 'network: lan, servers: HOSTS, agents: [n2], agentToken: true'],
  ['k3s', 'network: lan, servers: [n2], agents: HOSTS, agentToken: true'],
  ['prometheus', 'network: lan, servers: HOSTS, exporters: [nodes]'],
  ['prometheus', 'network: lan, servers: [n1], exporters: HOSTS, targets: { api: { hosts: HOSTS, port: 9000 } }'],
  ['resolver', 'hosts: HOSTS, servers: [10.9.0.53]'],
  ['sshd', 'hosts: HOSTS'],
  ['sysctl', 'forwarding: HOSTS'],
  ['time', 'hosts: HOSTS, servers: [ntp.internal]'],
  ['wireguard', peer, ...addVpn('wireguard')],
]

const buildLab = ([service, keys, ...others]: (typeof services)[number], hosts: string) =>
  buildSmallLab('guests/web.yaml: null', ...others, patchService(service, keys.replaceAll('HOSTS', hosts)))

for (const row of services)
  test(`the empty group adds nothing to ${row[0]} with ${row[1]}`, () => {
    const render = (hosts: string) => renderLabFiles(buildLab(row, hosts)).contents
    assert.equal(render('[n1, guests]'), render('[n1]'))
  })

test('an empty group alone selects no host, and opens no port', () => {
  const render = (service: string, keys: string) => renderLabFiles(buildLab([service, keys], '[guests]'))
  assert.equal(render('custom', 'tools: { hosts: HOSTS, packages: [tmux] }').hosts, render('proxmox', '').hosts)
  const { contents } = render('firewall', 'hosts: [nodes], flows: { db: { from: HOSTS, to: [n1], tcp: [5432] } }')
  assert.equal(contents, render('firewall', 'hosts: [nodes]').contents)
})

for (const [service, keys] of [
  ['ceph', 'network: lan, monitors: HOSTS, osds: [nodes]'],
  ['k3s', 'network: lan, servers: HOSTS, agents: [n2], agentToken: true'],
] as const)
  test(`${service} is told that the lab has no guests, because it cannot do without a server`, () => {
    const listErrors = (hosts: string) =>
      listLabProblems(buildLab([service, keys], hosts)).filter(({ severity }) => severity === 'error')
    const [error, ...others] = listErrors('[guests]')
    assert.match(`${error?.message}; ${error?.help}`, 'needs a host, but the lab has no guests; list another host')
    assert.equal([others, listErrors('[guests, n1]')], [[], []])
  })

test.run()
