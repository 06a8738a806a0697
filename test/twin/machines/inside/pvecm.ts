/**
 * Runs enclosed, as a program: three Proxmox nodes as installed, and the commands that make a cluster of them; then what pmxcfs does when one is cut
 * off. Prints a JSON document with what was seen.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { ownStage } from './own-stage.ts'

export interface Found {
  /** /etc/pve/who on every node: before there is a cluster, and in it. */
  readonly alone: readonly string[]
  readonly together: readonly string[]
  /** While the second is on the list, and not there yet. */
  readonly halfway: string
  /** What every join said last. */
  readonly joined: readonly string[]
  readonly quorate: readonly string[]
  readonly members: { readonly cluster: object; readonly nodelist: Readonly<Record<string, object>> }
  /** On the node that is cut off: a write as the quorum goes, one later, modes, and what the others wrote meanwhile. */
  readonly first: string
  readonly seconds: number
  readonly later: string
  readonly modes: string
  readonly old: string
  /** What it reads once it is back. */
  readonly back: string
}

const { context } = await ownStage()
const { twin, nodes } = context
const say = (text: string) => process.stderr.write(`${text}\n`)
const sh = async (node: string, script: string) => {
  const { exit, stdout, stderr } = await twin.machine(node).exec(['env', '--chdir=/', '/bin/sh', '-c', script])
  say(`${node}: ${script}: ${exit} ${stdout}${stderr}`)
  return { exit, all: (stdout + stderr).trim() }
}
const must = async (node: string, script: string) => {
  const { exit, all } = await sh(node, script)
  if (exit !== 0) throw new Error(`${node}: ${script}: ${all}`)
  return all
}
const everywhere = (script: string) => Promise.all(nodes.map((node) => must(node, script)))
const until = async (node: string, script: string) => {
  for (let tries = 0; (await twin.machine(node).exec(['/bin/sh', '-c', script])).exit !== 0; tries += 1) {
    if (tries > 120)
      throw new Error(
        `${node}: in a minute this did not come true: ${script}\n${await must(node, 'journalctl -n 60 -u pve-cluster -u corosync -o cat')}`,
      )
    await sleep(500)
  }
}

await twin.startNodes(nodes)
const [one = '', two = '', three = ''] = nodes
await everywhere('hostname >/etc/pve/who')
const alone = await everywhere(
  'cat /etc/pve/who; test ! -e /etc/corosync/authkey && test -L /root/.ssh/authorized_keys',
)
const addresses = await everywhere('ip -4 -o addr show scope global | sed -n "1s/.*inet \\([^/]*\\).*/\\1/p"')
const [first = '', ...others] = addresses
await must(one, `pvecm create small --nodeid 1 --votes 1 --link0 ${first}`)
// pmxcfs finds corosync seconds after that has its quorum.
await until(one, `grep -q '"quorate": 1' /etc/pve/.members`)
const hostKey = await must(one, 'cat /etc/ssh/ssh_host_ed25519_key.pub')
const joined: string[] = []
let halfway = ''
for (const [index, address] of others.entries()) {
  const node = nodes[index + 1] ?? ''
  const key = await must(node, 'cat /root/.ssh/id_rsa.pub')
  await must(one, `echo '${key}' >>/etc/pve/priv/authorized_keys`)
  await must(node, `echo '${first} ${hostKey}' >>/root/.ssh/known_hosts`)
  const watch =
    index === 0
      ? must(one, 'for i in $(seq 600); do touch /etc/pve/try 2>/tmp/why || break; sleep 0.05; done; cat /tmp/why')
      : null
  joined.push(
    (await must(node, `pvecm add ${first} --use_ssh 1 --nodeid ${index + 2} --votes 1 --link0 ${address} 2>&1`))
      .split('\n')
      .at(-1) ?? '',
  )
  if (watch !== null) halfway = await watch
}
const together = await everywhere('cat /etc/pve/who')
for (const node of nodes) await until(node, 'corosync-quorumtool -s | grep -q "^Total votes: *3"')
const quorate = await everywhere(
  'corosync-quorumtool -s | grep ^Quorate; cmp /etc/pve/corosync.conf /etc/corosync/corosync.conf && echo same',
)
const members = JSON.parse(await must(two, 'cat /etc/pve/.members')) as Found['members']

await must(one, 'echo old >/etc/pve/x')
await twin.cut(three, 'down')
const began = performance.now()
const during = await sh(three, 'mkdir /etc/pve/first')
const seconds = (performance.now() - began) / 1000
const later = await sh(three, 'mkdir /etc/pve/later')
const modes = await must(three, 'stat -c %a /etc/pve/x /etc/pve/nodes /etc/pve/priv')
await until(one, 'echo new >/etc/pve/x')
const old = await must(three, 'cat /etc/pve/x')
await twin.cut(three, 'up')
await until(three, 'grep -q new /etc/pve/x')
const found: Found = {
  alone,
  together,
  halfway,
  joined,
  quorate,
  members,
  seconds,
  modes,
  old,
  first: during.all,
  later: later.all,
  back: await must(three, 'cat /etc/pve/x'),
}
await twin.close()
process.stdout.write(JSON.stringify(found), () => process.exit(0))
