import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Lab } from '../../renderers/renderer.ts'
import { renderers } from '../../renderers/index.ts'
import { diffAllowedTraffic } from '../../scripts/lib/analysis/reachability.ts'
import { describeRenamedHosts } from '../../scripts/lib/analysis/lab-edits.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { formatNetworkReachabilityDiff } from '../../scripts/lib/review/text/reachability-text.ts'
import { exampleSources } from '../definition/broken-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

/** The example lab with these files added or replaced. */
function labWith(files: Readonly<Record<string, string>>): Lab {
  const texts = { ...Object.fromEntries(exampleSources().map(({ path, text }) => [path, text])), ...files }
  const sources = labValuesToSources(texts)
  const { lab, problems } = parseAndValidateLab(sources, 'lab', renderers)
  assert.ok(lab !== null, JSON.stringify(problems))
  return lab
}

const diffTraffic = (before: Lab, after: Lab) =>
  formatNetworkReachabilityDiff(diffAllowedTraffic(before, after, renderers))
const dns = exampleSources().find(({ path }) => path === 'services/dnsmasq.yaml')?.text ?? ''
const filter = (flows: string) => ({ 'services/firewall.yaml': `hosts: [nodes]\nflows:\n${flows}` })
const web = '  web: { from: [anywhere], to: [nodes], tcp: [8006] }\n'

test('adding a service opens its ports to its clients, and removing it closes them', () => {
  const one = labWith({ 'services/dnsmasq.yaml': dns.replace(/ {2}dns2:\n.*\n/, '') })
  const two = labWith({})
  assert.is(diffTraffic(one, two), 'opens 10.0.1.0/24 → dns2 tcp 53, udp 53, udp 67\n')
  assert.is(diffTraffic(two, one), 'closes 10.0.1.0/24 → dns2 tcp 53, udp 53, udp 67\n')
  assert.is(diffTraffic(two, two), '')
})

test('opened ports are listed with the most distant source first', () => {
  const more = `${web}  near: { from: [dns1], to: [pve1], tcp: [81] }\n  office: { from: [203.0.113.0/28], to: [pve1], tcp: [82] }\n  all: { from: [anywhere], to: [pve1], udp: [83] }\n`
  assert.is(
    diffTraffic(labWith(filter(web)), labWith(filter(more))),
    'opens anywhere → pve1 udp 83\nopens 203.0.113.0/28 → pve1 tcp 82\nopens dns1 → pve1 tcp 81\n',
  )
})

test('adding a firewall closes all ports except its flows, and opens none', () => {
  const [open, shut] = [labWith({}), labWith(filter(web))]
  assert.is(diffTraffic(open, shut), 'closes anywhere → pve1, pve2, pve3 all other ports\n')
  assert.is(diffTraffic(shut, open), 'opens anywhere → pve1, pve2, pve3 all other ports\n')
})

test('a renamed host is recognized by its node ID or VMID', () => {
  const old = labWith({})
  const others = { ...old.hosts }
  const [pve3, dns2] = [others['pve3']!, others['dns2']!]
  delete others['pve3']
  delete others['dns2']
  const now = { ...old, hosts: { ...others, node3: { ...pve3, name: 'node3' }, names: { ...dns2, name: 'names' } } }
  assert.match(
    describeRenamedHosts(old, now),
    /^pve3 is renamed to node3, .*nodes\/pve3.yaml.*\ndns2 is renamed to names\n$/,
  )
  assert.is(describeRenamedHosts(old, old), '')
})

test.run()
