/** Generates labs with Ceph and edits to them, rendered by the real renderers. */
import type { Json } from '../../../renderers/renderer.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { renderLabValues } from '../../settings/state.ts'
import { seededDice } from './dice.ts'
import type { PlannerCase } from './lab-case.ts'

/** Three to five nodes, with Ceph on a NIC or on a VPN. The edit changes networks, the firewall or both. */
export function randomCephCase(seed: number): PlannerCase {
  const dice = seededDice(seed)
  const nodes = Array.from({ length: dice.pick([3, 4, 5, 5]) }, (_, index) => `pve${index + 1}`)
  const some = (counts: readonly number[]) => {
    const start = dice.below(nodes.length)
    return [...nodes.slice(start), ...nodes.slice(0, start)].slice(0, dice.pick(counts))
  }
  const ceph = {
    network: dice.pick(['storage', 'vpn']),
    ...(dice.chance(1, 3) ? { clusterNetwork: 'storage' } : {}),
    monitors: some([2, 3, 3, 3, 3, 5]),
    osds: some([2, 3, 3, 4, 5, 5]),
    managers: some([2, 3]),
    metadataServers: some([0, 0, 2]),
    size: dice.pick([3, 3, 4]),
  }
  const edit = dice.pick([['storage'], ['vpn'], ['firewall'], ['storage', 'firewall']])
  const side = (changed: readonly string[]): LabValues => ({
    'lab.yaml': { name: 'ceph', platform: 'debian', debian: 13, management: { network: 'lan' } },
    'networks.yaml': {
      lan: { carrier: 'physical', subnets: ['192.0.2.0/24'] },
      storage: { carrier: 'physical', subnets: ['10.0.3.0/24'], mtu: changed.includes('storage') ? 9000 : 1500 },
      vpn: { carrier: 'tinc', subnets: ['10.0.4.0/24'], mtu: changed.includes('vpn') ? 1300 : 1400 },
    },
    ...Object.fromEntries(nodes.map((name, index) => [`nodes/${name}.yaml`, nodeFile(index + 1)])),
    'services/interfaces.yaml': { hosts: ['nodes'] },
    'services/tinc.yaml': { over: 'storage', networks: { vpn: { port: 655, keys: 'on-host' } } },
    'services/corosync.yaml': { cluster: 'ceph', links: ['lan'] },
    'services/firewall.yaml': {
      hosts: ['nodes'],
      flows: { web: { from: ['lan'], to: ['nodes'], tcp: [changed.includes('firewall') ? 443 : 80] } },
    },
    'services/ceph.yaml': ceph,
  })
  return {
    before: renderLabValues(side([])),
    after: renderLabValues(side(edit)),
    last: dice.chance(1, 3) ? [dice.pick(nodes)] : [],
    lost: [],
    acceptOutage: dice.chance(1, 8) ? ['ceph.data'] : [],
  }
}

function nodeFile(id: number): Json {
  const lan = { port: 'eno1', address: `192.0.2.${id}` }
  return { id, addresses: { lan, storage: { port: 'eno2', address: `10.0.3.${id}` }, vpn: `10.0.4.${id}` } }
}
