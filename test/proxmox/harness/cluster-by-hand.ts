/** What an administrator does without quorate. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Nodes } from './nodes.ts'
import type { User } from './user.ts'

/** Of a node of lanLab. */
export const addressOf = (node: string) => `192.0.2.${10 + Number(node.slice('pve'.length))}`

const hostKeyOf = (nodes: Nodes, node: string) => nodes.sh(node, 'cut -d " " -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub')

/** Lets root of one node log in to another. */
export async function allowLogin(nodes: Nodes, from: string, to: string): Promise<void> {
  await nodes.sh(to, `echo '${await nodes.sh(from, 'cat /root/.ssh/id_rsa.pub')}' >>/root/.ssh/authorized_keys`)
  await nodes.sh(from, `echo '${addressOf(to)} ${await hostKeyOf(nodes, to)}' >>/root/.ssh/known_hosts`)
}

/** pve1 and pve2 become the cluster "bed". */
export async function formPair(nodes: Nodes): Promise<void> {
  const isWritable = 'mkdir /etc/pve/probe && rmdir /etc/pve/probe'
  await nodes.sh('pve1', `pvecm create bed --link0 ${addressOf('pve1')}`)
  await nodes.until('pve1', isWritable, 60)
  await allowLogin(nodes, 'pve2', 'pve1')
  await nodes.sh('pve2', `pvecm add ${addressOf('pve1')} --use_ssh 1 --link0 ${addressOf('pve2')}`)
  for (const node of ['pve1', 'pve2']) await nodes.until(node, isWritable, 60)
}

/** Imports pve1 and pve2, and pins the keys of all nodes. */
export async function importPair(nodes: Nodes, user: User): Promise<string> {
  const lines = await Promise.all(
    nodes.names.map(async (node) => `${addressOf(node)} ${await hostKeyOf(nodes, node)}\n`),
  )
  const pins = join(user.lab, '../../known_hosts')
  writeFileSync(pins, lines.join(''))
  user.useKeyOf(nodes)
  const { output } = await user.quorate(
    `import pve1=${addressOf('pve1')} pve2=${addressOf('pve2')} --known-hosts ${pins}`,
  )
  writeFileSync(join(user.lab, 'known_hosts'), lines.join(''))
  return output
}
