/** Edits that add a WireGuard network to the example lab or the demo lab. */
import type { LabEdit } from '../../rehearsal/edited-lab.ts'

export const withWireguard: readonly LabEdit[] = [
  ['networks.yaml', 'cluster:', "fast: { carrier: wireguard, subnets: [10.0.2.0/24, 'fd00:2::/64'] }\ncluster:"],
  ['services/wireguard.yaml', null, 'over: public\nnetworks: { fast: { port: 51820, detours: true } }\n'],
  ...[1, 2, 3].map((id): LabEdit => [
    `nodes/pve${id}.yaml`,
    '  cluster:',
    `  fast: [10.0.2.${id}, 'fd00:2::${id}']\n  cluster:`,
  ]),
]
export const withoutThirdNode: LabEdit = ['nodes/pve3.yaml', '  fast:', '  # fast:']
export const otherAddress: LabEdit = ['nodes/pve3.yaml', '10.0.2.3', '10.0.2.33']
export const otherPort: LabEdit = ['services/wireguard.yaml', '51820', '51920']
export const secondLink: readonly LabEdit[] = [
  ['services/corosync.yaml', '[cluster]', '[cluster, fast]'],
  ['requirements.yaml', '', null],
]
