/** Steps that an administrator performs by hand, without quorate. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ProxmoxNodes } from './nodes.ts'
import type { LabUser } from './user.ts'

/** Returns the address of a node of `lanLab`. */
export const lanNodeAddress = (node: string) => `192.0.2.${10 + Number(node.slice('pve'.length))}`

export const readHostKey = (nodes: ProxmoxNodes, node: string) =>
  nodes.sh(node, 'cut -d " " -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub')

/** Lets root on one node log in to another node. */
export async function allowLogin(nodes: ProxmoxNodes, from: string, to: string): Promise<void> {
  await nodes.sh(to, `echo '${await nodes.sh(from, 'cat /root/.ssh/id_rsa.pub')}' >>/root/.ssh/authorized_keys`)
  await nodes.sh(from, `echo '${lanNodeAddress(to)} ${await readHostKey(nodes, to)}' >>/root/.ssh/known_hosts`)
}

/** Forms the cluster "bed" from pve1 and pve2. */
export async function formPair(nodes: ProxmoxNodes): Promise<void> {
  const isWritable = 'mkdir /etc/pve/probe && rmdir /etc/pve/probe'
  await nodes.sh('pve1', `pvecm create bed --link0 ${lanNodeAddress('pve1')}`)
  await nodes.until('pve1', isWritable, 60)
  await allowLogin(nodes, 'pve2', 'pve1')
  await nodes.sh('pve2', `pvecm add ${lanNodeAddress('pve1')} --use_ssh 1 --link0 ${lanNodeAddress('pve2')}`)
  for (const node of ['pve1', 'pve2']) await nodes.until(node, isWritable, 60)
}

/** Imports pve1 and pve2, and pins the host keys of all nodes. */
export async function importPair(nodes: ProxmoxNodes, user: LabUser): Promise<string> {
  const lines = await Promise.all(
    nodes.names.map(async (node) => `${lanNodeAddress(node)} ${await readHostKey(nodes, node)}\n`),
  )
  const pins = join(user.lab, '../../known_hosts')
  writeFileSync(pins, lines.join(''))
  user.useKeyOf(nodes)
  const { output } = await user.quorate(
    `import pve1=${lanNodeAddress('pve1')} pve2=${lanNodeAddress('pve2')} --known-hosts ${pins}`,
  )
  writeFileSync(join(user.lab, 'known_hosts'), lines.join(''))
  return output
}
