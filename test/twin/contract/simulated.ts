/** Two simulated hosts, as the installer leaves them. */
import type { Target } from '../../proxmox/contract/runner.ts'
import { login } from '../embedded/client.ts'
import { addressOf, withLab } from '../embedded/small-lab.ts'

const prelude = `address1=${addressOf('pve1')} address2=${addressOf('pve2')}
give_host_keys() { echo 'ssh-ed25519 AAAA root@guest' | write "$R/../guest$1/etc/ssh/ssh_host_ed25519_key.pub"; }`

export function withSimulatedHosts(use: (target: Target) => Promise<void>): Promise<void> {
  return withLab(async (lab) => {
    const clients = { pve1: await login(lab, addressOf('pve1')), pve2: await login(lab, addressOf('pve2')) }
    const run: Target['run'] = async (node, script) => {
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
