/** A lab for deployments that affect SSH access: three nodes with their interfaces, and sshd's ports. */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderDebianLab } from '../../definition/base-labs.ts'

export interface SshAccessLabOptions {
  /** The addresses of n1. The default is `oldN1Address`. */
  readonly addresses?: readonly string[]
  /** The management port in lab.yaml. */
  readonly port?: number | readonly number[]
  readonly user?: string
  /** The ports in sshd's configuration. */
  readonly listens?: readonly number[]
  /** A sysctl value that does not affect SSH access. */
  readonly swappiness?: number
}

/** The default address of n1, and a second one to change to. */
export const oldN1Address = '198.51.100.11'
export const newN1Address = '198.51.100.99'

export function renderSshAccessLab({
  addresses = [oldN1Address],
  port = 22,
  listens = [22],
  user = 'root',
  swappiness = 60,
}: SshAccessLabOptions): LabRendering {
  const node = (ips: readonly string[], gateway: string) => ({
    addresses: { public: { address: ips.map((ip) => `${ip}/24`), gateway } },
  })
  return renderDebianLab(3, {
    'lab.yaml': { name: 'doors', management: { port, user } },
    'nodes/n1.yaml': node(addresses, '198.51.100.1'),
    'nodes/n2.yaml': node(['203.0.113.12'], '203.0.113.1'),
    'nodes/n3.yaml': node(['192.0.2.13'], '192.0.2.1'),
    'services/interfaces.yaml': 'hosts: [nodes]\n',
    'services/custom.yaml': custom,
    'services/sysctl.yaml': `values: { nodes: { vm.swappiness: ${swappiness} } }\n`,
    'files/nodes/etc/ssh/sshd_config.d/10-lab.conf': listens.map((listenPort) => `Port ${listenPort}\n`).join(''),
  })
}

const custom = `sshd:
  title: How the deployer comes in
  hosts: [nodes]
  layer: access
  files: [/etc/ssh/sshd_config.d/10-lab.conf]
  directories: [/etc/ssh/sshd_config.d]
  onChange:
    - { unit: ssh.service, do: restart }
`
