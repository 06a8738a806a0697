/** Runs the manual's first day on real nodes that were installed on ZFS. */
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { FirstDayWorkstation } from '../../docs/first-day.ts'
import { bootLab, createScratchFolder, lanLab, writeLab, type ProxmoxNodes } from './nodes.ts'
import { installerSourcesScript } from './package-servers.ts'
import type { LabUser } from './user.ts'

/** Boots one machine in 192.168.1.0/24 for each name. The values are the last parts of their addresses. */
export async function bootHomeLan(machines: Readonly<Record<string, number>>): Promise<ProxmoxNodes> {
  const lab = join(await createScratchFolder('nodes'), 'lab')
  const files = Object.entries(machines).map(
    ([name, id]) =>
      [
        `nodes/${name}.yaml`,
        `id: ${id}\naddresses:\n  lan: { port: nic0, address: 192.168.1.${id}/24, gateway: 192.168.1.1 }\n`,
      ] as const,
  )
  writeLab(lab, {
    ...lanLab(0),
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.168.1.0/24], bridge: vmbr0 }\n',
    ...Object.fromEntries(files),
  })
  const nodes = await bootLab(lab)
  for (const node of nodes.names)
    await nodes.sh(
      node,
      `${installerSourcesScript}; rm -f /etc/resolv.conf; echo nameserver 192.168.1.1 >/etc/resolv.conf`,
    )
  return nodes
}

export async function readFingerprint(nodes: ProxmoxNodes, machine: string): Promise<string> {
  return (await nodes.sh(machine, 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')).split(' ')[1]!
}

/** The quorum device is the machine "pi". */
export function createWorkstation(user: LabUser, nodes: ProxmoxNodes): FirstDayWorkstation {
  user.useKeyOf(nodes)
  return {
    quorate: (words, exit) => user.quorate(words.join(' '), exit),
    shell: user.shell,
    fingerprint: (host) => readFingerprint(nodes, nodes.names.includes(host) ? host : 'pi'),
  }
}

/** The example container runs on ZFS, has its node's DNS servers, and reaches an address beyond the gateway. */
export async function assertExampleGuestWorks(user: LabUser, nodes: ProxmoxNodes): Promise<void> {
  assert.match(await nodes.sh('pve1', 'pct config 110'), /^rootfs: local-zfs:/m)
  await nodes.until('pve1', 'pct exec 110 -- ping -c 1 -W 2 198.18.255.1', 30)
  assert.match(await nodes.sh('pve1', 'pct exec 110 -- cat /etc/resolv.conf'), /^nameserver 192\.168\.1\.1$/m)
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
}
