/** Edits that give the example lab, or the demo's, a network on WireGuard. */
import type { Edit } from '../../twin/edited-lab.ts'

export const withWireguard: readonly Edit[] = [
  ['networks.yaml', 'cluster:', "fast: { carrier: wireguard, subnets: [10.0.2.0/24, 'fd00:2::/64'] }\ncluster:"],
  ['services/wireguard.yaml', null, 'over: public\nnetworks: { fast: { port: 51820, detours: true } }\n'],
  ...[1, 2, 3].map((id): Edit => [
    `nodes/pve${id}.yaml`,
    '  cluster:',
    `  fast: [10.0.2.${id}, 'fd00:2::${id}']\n  cluster:`,
  ]),
]
export const withoutThird: Edit = ['nodes/pve3.yaml', '  fast:', '  # fast:']
export const otherAddress: Edit = ['nodes/pve3.yaml', '10.0.2.3', '10.0.2.33']
export const otherPort: Edit = ['services/wireguard.yaml', '51820', '51920']
export const secondLink: readonly Edit[] = [
  ['services/corosync.yaml', '[cluster]', '[cluster, fast]'],
  ['requirements.yaml', '', null],
]
