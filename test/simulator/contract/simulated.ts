/** Runs the contract table on two simulated hosts in their freshly installed state. */
import { join } from 'node:path'
import type { ContractTarget } from '../../proxmox/contract/runner.ts'
import { loginTestClient } from '../client.ts'
import { smallNodeAddress, withSmallLab } from '../small-lab.ts'
import { simulateHa } from '../../deployment/labs/ha-lab.ts'

const prelude = `address1=${smallNodeAddress('pve1')} address2=${smallNodeAddress('pve2')}
give_host_keys() { echo 'ssh-ed25519 AAAA root@guest' | write "$R/../guest$1/etc/ssh/ssh_host_ed25519_key.pub"; }
break_backup() { for file in "$R"/run/backups/*-"$1"-*; do echo 'not an archive' >"$file"; done; }
ha_guest() { container "$1" && pct start "$1" && echo "ct: $1" | write "$pve/ha/resources.cfg"; }`

export function withSimulatedHosts(use: (target: ContractTarget) => Promise<void>): Promise<void> {
  return withSmallLab(async (lab) => {
    simulateHa(join(lab.folder('pve1'), '../.lab'), ['pve1', 'pve2'])
    const clients = {
      pve1: await loginTestClient(lab, smallNodeAddress('pve1')),
      pve2: await loginTestClient(lab, smallNodeAddress('pve2')),
    }
    const run: ContractTarget['run'] = async (node, script) => {
      const { code, stdout, stderr } = await clients[node].exec('sh', `{\n${script}\n} </dev/null\n`)
      return { exit: code ?? 255, stdout, stderr }
    }
    try {
      await use({ name: 'simulated', prelude, run })
    } finally {
      await Promise.all(Object.values(clients).map((client) => client.end()))
    }
  })
}
