/**
 * A program for `runTwinProgram`. Forms a cluster from three freshly installed Proxmox VE nodes with pvecm, then
 * observes pmxcfs while one node is cut off. Prints the observations as JSON.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { openTestTwin } from './test-twin.ts'

export interface PvecmResult {
  /** The content of /etc/pve/who on every node, before the cluster exists (`alone`) and in the cluster (`together`). */
  readonly alone: readonly string[]
  readonly together: readonly string[]
  /** The error of a write while the second node is in the node list but has not joined yet. */
  readonly halfway: string
  /** The last line of output of each join. */
  readonly joined: readonly string[]
  readonly quorate: readonly string[]
  /** The scheduling policy of corosync on every node. */
  readonly policies: readonly string[]
  readonly members: { readonly cluster: object; readonly nodelist: Readonly<Record<string, object>> }
  /**
   * Observed on the isolated node: a write while it loses the quorum, a later write, file modes, and a file that the
   * others changed meanwhile.
   */
  readonly first: string
  readonly seconds: number
  readonly later: string
  readonly modes: string
  readonly old: string
  /** The content of that file after the node has reconnected. */
  readonly back: string
}

const { context } = await openTestTwin()
const { twin, nodes } = context
const log = (text: string) => process.stderr.write(`${text}\n`)
const sh = async (node: string, script: string) => {
  const { exit, stdout, stderr } = await twin.machine(node).exec(['env', '--chdir=/', '/bin/sh', '-c', script])
  log(`${node}: ${script}: ${exit} ${stdout}${stderr}`)
  return { exit, all: (stdout + stderr).trim() }
}
const shOrThrow = async (node: string, script: string) => {
  const { exit, all } = await sh(node, script)
  if (exit !== 0) throw new Error(`${node}: ${script}: ${all}`)
  return all
}
const onAllNodes = (script: string) => Promise.all(nodes.map((node) => shOrThrow(node, script)))
const until = async (node: string, script: string) => {
  for (let tries = 0; (await twin.machine(node).exec(['/bin/sh', '-c', script])).exit !== 0; tries += 1) {
    if (tries > 120)
      throw new Error(
        `${node}: in a minute this did not come true: ${script}\n${await shOrThrow(node, 'journalctl -n 60 -u pve-cluster -u corosync -o cat')}`,
      )
    await sleep(500)
  }
}

await twin.startNodes(nodes)
const [one = '', two = '', three = ''] = nodes
await onAllNodes('hostname >/etc/pve/who')
const alone = await onAllNodes(
  'cat /etc/pve/who; test ! -e /etc/corosync/authkey && test -L /root/.ssh/authorized_keys',
)
const addresses = await onAllNodes('ip -4 -o addr show scope global | sed -n "1s/.*inet \\([^/]*\\).*/\\1/p"')
const [first = '', ...others] = addresses
await shOrThrow(one, `pvecm create small --nodeid 1 --votes 1 --link0 ${first}`)
// pmxcfs connects to corosync some seconds after corosync has its quorum.
await until(one, `grep -q '"quorate": 1' /etc/pve/.members`)
const hostKey = await shOrThrow(one, 'cat /etc/ssh/ssh_host_ed25519_key.pub')
const joined: string[] = []
let halfway = ''
for (const [index, address] of others.entries()) {
  const node = nodes[index + 1] ?? ''
  const key = await shOrThrow(node, 'cat /root/.ssh/id_rsa.pub')
  await shOrThrow(one, `echo '${key}' >>/etc/pve/priv/authorized_keys`)
  await shOrThrow(node, `echo '${first} ${hostKey}' >>/root/.ssh/known_hosts`)
  const watch =
    index === 0
      ? shOrThrow(one, 'for i in $(seq 600); do touch /etc/pve/try 2>/tmp/why || break; sleep 0.05; done; cat /tmp/why')
      : null
  joined.push(
    (await shOrThrow(node, `pvecm add ${first} --use_ssh 1 --nodeid ${index + 2} --votes 1 --link0 ${address} 2>&1`))
      .split('\n')
      .at(-1) ?? '',
  )
  if (watch !== null) halfway = await watch
}
const together = await onAllNodes('cat /etc/pve/who')
for (const node of nodes) await until(node, 'corosync-quorumtool -s | grep -q "^Total votes: *3"')
const quorate = await onAllNodes(
  'corosync-quorumtool -s | grep ^Quorate; cmp /etc/pve/corosync.conf /etc/corosync/corosync.conf && echo same',
)
// Field 41 is the scheduling policy (proc_pid_stat(5)).
const policies = await onAllNodes('cut -d" " -f41 "/proc/$(systemctl show -P MainPID corosync)/stat"')
const members = JSON.parse(await shOrThrow(two, 'cat /etc/pve/.members')) as PvecmResult['members']

await shOrThrow(one, 'echo old >/etc/pve/x')
await twin.setUplinks(three, 'down')
const startedAt = performance.now()
const during = await sh(three, 'mkdir /etc/pve/first')
const seconds = (performance.now() - startedAt) / 1000
const later = await sh(three, 'mkdir /etc/pve/later')
const modes = await shOrThrow(three, 'stat -c %a /etc/pve/x /etc/pve/nodes /etc/pve/priv')
await until(one, 'echo new >/etc/pve/x')
const old = await shOrThrow(three, 'cat /etc/pve/x')
await twin.setUplinks(three, 'up')
await until(three, 'grep -q new /etc/pve/x')
const result: PvecmResult = {
  alone,
  together,
  halfway,
  joined,
  quorate,
  policies,
  members,
  seconds,
  modes,
  old,
  first: during.all,
  later: later.all,
  back: await shOrThrow(three, 'cat /etc/pve/x'),
}
await twin.close()
process.stdout.write(JSON.stringify(result), () => process.exit(0))
