/** Three Debian nodes with the networks "lan" and "backup". The tests' Ceph uses "lan". */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'

export const cephLabNodes = ['n1', 'n2', 'n3']

export function firewallFile(port: number) {
  return { 'services/firewall.yaml': `hosts: [all]\nflows: { web: { from: [anywhere], to: [all], tcp: [${port}] } }\n` }
}

export function renderCephLab(files: Readonly<Record<string, string>>): LabRendering {
  const nodes = cephLabNodes.map((name, index) => {
    const lan = `lan: { port: eno1, address: 192.0.2.1${index + 1}/24 }`
    const backup = `backup: { port: eno2, address: 10.5.0.${index + 1}/24 }`
    return [`nodes/${name}.yaml`, `id: ${index + 1}\naddresses: { ${lan}, ${backup} }\n`] as const
  })
  return renderLabFiles({
    'lab.yaml': 'name: stored\nplatform: debian\nmanagement: { network: lan }\n',
    'networks.yaml': 'lan: { carrier: physical }\nbackup: { carrier: physical, subnets: [10.5.0.0/24] }\n',
    ...Object.fromEntries(nodes),
    ...files,
  })
}
