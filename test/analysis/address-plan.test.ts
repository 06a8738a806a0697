import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Lab, Network } from '../../renderers/renderer.ts'
import { listSubnetAddressUsage, type IpAddressUsage } from '../../scripts/lib/analysis/address-plan.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { parseValidLab } from '../definition/valid-lab.ts'

const lab = parseValidLab(readLabSourceFiles(join(quoratePackageRoot, 'docs/examples/demo')))

function listUsage(name: string, change: Partial<Network> = {}, of: Lab = lab): readonly string[] {
  const network = { ...of.networks[name]!, ...change }
  return listSubnetAddressUsage(of, network, network.subnets[0]!).map(
    ({ first, last, count, use }) => `${first === last ? first : `${first}-${last} (${count})`} ${formatUsage(use)}`,
  )
}

function formatUsage(use: IpAddressUsage): string {
  if (use.kind === 'host') return use.host
  if (use.kind === 'named') return [use.definedBy.service, ...use.definedBy.path].join('.')
  return use.kind === 'moving' ? use.name : use.kind
}

test('lists a subnet in address order: hosts, the router, addresses that services assign, and free ranges', () => {
  assert.equal(listUsage('services'), [
    '10.0.1.1 router',
    '10.0.1.2-10.0.1.10 (9) free',
    '10.0.1.11 pve1',
    '10.0.1.12 pve2',
    '10.0.1.13 pve3',
    '10.0.1.14-10.0.1.20 (7) free',
    '10.0.1.21 dnsmasq.reservations.vdi1.address',
    '10.0.1.22-10.0.1.52 (31) free',
    '10.0.1.53 dns1',
    '10.0.1.54 dns2',
    '10.0.1.55-10.0.1.99 (45) free',
    '10.0.1.100-10.0.1.149 (50) dnsmasq.servers.dns1.ranges',
    '10.0.1.150-10.0.1.199 (50) dnsmasq.servers.dns2.ranges',
    '10.0.1.200-10.0.1.254 (55) free',
  ])
})

test('lists a large IPv6 subnet in two lines, without the IPv4 addresses', () => {
  assert.equal(listUsage('cluster', { subnets: ['fd00::/64'], router: ['fd00::1'] }), [
    'fd00::1 router',
    `fd00::2-fd00::ffff:ffff:ffff:fffe (${2n ** 64n - 3n}) free`,
  ])
})

test('an address inside a DHCP range gets its own line, and the rest of the range is not listed as free', () => {
  const moved = { ...lab.networks['services']!, virtual: { web: ['10.0.1.120'] } }
  const of = { ...lab, networks: { ...lab.networks, services: moved } }
  const lines = listUsage('services', {}, of)
  assert.equal(lines.slice(11, 14), [
    '10.0.1.100-10.0.1.149 (50) dnsmasq.servers.dns1.ranges',
    '10.0.1.120 web',
    '10.0.1.150-10.0.1.199 (50) dnsmasq.servers.dns2.ranges',
  ])
})

test.run()
