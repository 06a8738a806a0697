/** Tests the network flows that each service declares, and which of them a host's firewall accepts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { Flow, Lab } from '../../../renderers/renderer.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'

const example = await loadTestLab('example')
const walled = await loadTestLab('walled')

/** Formats a flow, for example "corosync: cluster to pve1, pve2: udp 5405-5412". */
function shown({ title, from, network, to, traffic }: Flow): string {
  const by = from === null ? 'anywhere' : `${from.length} in ${network}`
  const what = traffic.map((one) => ('ports' in one ? `${one.protocol} ${one.ports.join()}` : one.protocol))
  return `${title}: ${by} to ${to.join()}: ${what.join(', ')}`
}

/** Returns the traffic that a host accepts with these firewall settings. */
function accepts(lab: Lab, firewall: object, host: string): readonly string[] {
  const service = renderers.find((one) => one.service === 'firewall')
  const settings = service?.settings({ ...lab, services: { ...lab.services, firewall: firewall as never } })
  return (settings?.[host] as { accepts: readonly string[] } | undefined)?.accepts ?? []
}

test('every service declares the network flows that it needs', async () => {
  const labs = [example, await loadTestLab('watched'), await loadTestLab('front'), await loadTestLab('trinity')]
  const said = labs.map(({ flows = [] }) => flows.map(shown))
  assert.equal(said, [
    [
      'corosync: 3 in cluster to pve1,pve2,pve3: udp 5405,5412',
      'dnsmasq names: 1 in services to dns1,dns2: tcp 53, udp 53',
      'dnsmasq leases: 2 in services to dns1,dns2: udp 67',
      'keepalived services: 4 in services to pve1,pve2,pve3: vrrp',
      'tinc cluster: 6 in public to pve1,pve2,pve3: tcp 655, udp 655',
      'tinc services: 6 in public to pve1,pve2,pve3: tcp 656, udp 656',
    ],
    [
      'prometheus node: 5 in guests to eye,w1,w2,w3: tcp 9100',
      'prometheus: 5 in guests to eye,w3: tcp 9090,9093,9094, udp 9094',
      'prometheus haproxy: 5 in guests to w1,w2,w3: tcp 8404',
      'tinc guests: 3 in lan to w1,w2,w3: tcp 655, udp 655',
    ],
    [
      'haproxy imap: anywhere to edge1,edge2: tcp 143',
      'haproxy moved: anywhere to edge1,edge2: tcp 81',
      'haproxy web: anywhere to edge1,edge2: tcp 80,443,8080',
      'haproxy to files: 9 in apps to files1: tcp 80',
      'haproxy to imap: 9 in apps to edge1,edge2,files1,mail1,wiki1,wiki2: tcp 143',
      'haproxy to wiki: 9 in apps to wiki1: tcp 8080',
      'haproxy to wiki: 9 in apps to wiki2: tcp 8081',
      'keepalived apps: 9 in apps to edge1,edge2: vrrp',
      'keepalived ingress: 9 in apps to edge1,edge2: vrrp',
      'keepalived mail: 5 in apps to files1,mail1: vrrp',
    ],
    [
      'etcd: 4 in apps to s1,s2,s3: tcp 2379,2380',
      'etcd clients: 1 in apps to s1,s2,s3: tcp 2379',
      'k3s: 5 in apps to k1,k2,k3,w1: tcp 6443,10250, udp 8472',
      'k3s pods: 1 in null to k1,k2,k3,w1: tcp 6443,10250',
      'k3s etcd: 4 in apps to k1,k2,k3: tcp 2379,2380',
      'keepalived api: 4 in apps to k1,k2,k3: vrrp',
    ],
  ])
})

test('a quorum device on a host of the lab gets a flow', async () => {
  const duo = await loadTestLab('duo')
  const lab = withLabValue(duo, ['services', 'corosync', 'device'], { host: 'left', network: 'public' })
  const flows = renderers.find(({ service }) => service === 'corosync')?.flows?.(lab) ?? []
  assert.match(flows.map(shown).join('\n'), /^quorum device: .* to left: tcp 5403$/m)
})

test('the SSH rules come first, cover every management port, and always admit the nodes', () => {
  const both = { ...example, management: { ...example.management, otherPorts: [2222] } }
  for (const host of ['pve1', 'dns1']) {
    assert.is(accepts(both, { hosts: ['all'] }, host)[0], 'tcp dport { 22, 2222 } accept comment "SSH"')
    const narrowed = accepts(both, { hosts: ['all'], management: ['192.0.2.99'] }, host)
    assert.is(narrowed[0], 'ip saddr { 192.0.2.99 } tcp dport { 22, 2222 } accept comment "SSH"')
    assert.match(narrowed[1]!, /^ip saddr \{ .*10\.0\.1\.11, .*198\.51\.100\.11.* \} tcp dport \{ 22, 2222 \} accept/)
  }
})

test('the port of the Proxmox VE web interface is open only between Proxmox VE nodes', () => {
  const mine = accepts(example, { hosts: ['all'] }, 'pve1').filter((line) => line.includes('8006'))
  assert.equal(
    mine.map((line) => line.slice(0, 8)),
    ['ip saddr', 'ip6 sadd'],
  )
  assert.equal(
    accepts(walled, { hosts: ['all'] }, 'gate1').filter((line) => line.includes('8006')),
    [],
  )
})

test('a flow without sources renders no rule', () => {
  const lab = withLabValue(walled, ['flows', 0, 'from'], [])
  const title = walled.flows?.[0]?.title ?? ''
  const rules = (one: Lab) => accepts(one, { hosts: ['all'] }, walled.flows?.[0]?.to[0] ?? '')
  assert.ok(rules(walled).some((line) => line.includes(title)))
  assert.not(rules(lab).some((line) => line.includes(title)))
})

test('the rules are loaded before networking.service, which does not wait for network-pre.target on Debian', () => {
  const service = renderers.find((one) => one.service === 'firewall')
  const files = service?.parts('gate1', service.settings(walled)['gate1'] ?? null).flatMap((part) => part.files)
  const unit = files?.find(({ path }) => path.endsWith('/quorate-firewall.service'))
  assert.match(formatWithPlaceholders(unit?.text ?? []), /^Before=network-pre\.target networking\.service$/m)
})

test.run()
