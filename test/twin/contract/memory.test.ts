/** Runs the contract table's rows for the commands of `upkeep` and `maintenance` on the cluster in memory. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createGuest, createMemoryCluster, type MemoryCluster } from '../../deployment/labs/memory-cluster.ts'
import type { ContractRow } from '../../proxmox/contract/row.ts'
import { runSection, type ContractTarget } from '../../proxmox/contract/runner.ts'
import { contractTable } from '../../proxmox/contract/table.ts'

const sections = ['container-power', 'running-vm', 'node', 'replication', 'high-availability']
const implemented =
  /^(?:(?:pct|qm) (?:status|start|migrate|resume) |pvesr schedule-now|ha-manager (?:set|crm-command node-)|pvesh create \S+all |pvesh get \/(?:cluster\/(?:resources|options)|nodes\/\w+\/(?:status|replication)) )/

/** The double has no disks, locks or pvestatd, and every start succeeds. */
function isReachable({ title, given = '' }: ContractRow): boolean {
  return !/break_start|edit_conf|systemctl|_lock/.test(given) && title !== 'qm migrate fails if its task does'
}

/** Each call goes to this process through descriptor 3. The reply is one line: the exit code and the output. */
const prelude = String.raw`call() {
  echo "$*" >&3 && read -r code output <&3
  if [ "$code" -eq 0 ]; then printf %b "$output"; else printf %b "$output" >&2; fi
  return "$code"
}
for name in pct qm pvesh pvesr container vm ha_guest pause_vm replicate conf_of cat; do eval "$name() { call $name \"\$@\"; }"; done
for name in in_cluster storages zfs_storage repair_start prints pause_replication; do eval "$name() { :; }"; done
alias ha-manager='call ha-manager'
write() { read -r line && call write "$line"; }
patience=0`

/** The functions of set-up.sh. Returns undefined for the programs of Proxmox VE. */
async function setUp(
  { guests, byName, setup, commands }: MemoryCluster,
  [name, id = '', value = '']: readonly string[],
) {
  const more = { vm: { type: 'qemu' }, container: {}, ha_guest: { status: 'running', hastate: 'started' } }[name!]
  if (more !== undefined)
    guests.push(createGuest(id, Number(id), 'pve1', { status: 'stopped', maxmem: 2 ** 28, ...more }))
  else if (name === 'pause_vm') byName(id).status = 'paused'
  else if (name === 'replicate') setup.replicated.push(id)
  else if (name === 'write') setup.bwlimit = value
  else if (`${name} ${id}` === 'qm set') setup.stubborn.add(value)
  else if (name === 'conf_of') return `nodes/${byName(id).node}/\n`
  else if (name === 'cat') {
    const { stdout } = await commands.query('pve2', ['pvesh', 'get', '/nodes/pve2/replication'])
    const jobs = JSON.parse(stdout) as readonly { id: string; target: string }[]
    return jobs.map((job) => `local: ${job.id}\n\ttarget ${job.target}\n\tsource pve2\n`).join('')
  } else return undefined
  return ''
}

function createTarget(cluster: MemoryCluster): ContractTarget {
  const run: ContractTarget['run'] = async (node, script) => {
    const shell = spawn('sh', ['-c', script], {
      env: { PATH: '/usr/bin:/bin' },
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    })
    const ending = Promise.all([text(shell.stdout!), text(shell.stderr!), once(shell, 'exit')])
    const channel = shell.stdio[3] as Duplex
    for await (const line of createInterface(channel)) {
      const words = line.split(' ')
      const stdout = await setUp(cluster, words)
      const result = stdout === undefined ? await cluster.commands.query(node, words) : { exit: 0, stdout, stderr: '' }
      channel.write(`${result.exit} ${(result.stdout + result.stderr).replaceAll('\n', String.raw`\n`)}\n`)
    }
    const [stdout, stderr] = await ending
    return { exit: shell.exitCode, stdout, stderr }
  }
  return { name: 'memory', prelude, run }
}

test('the cluster in memory behaves as the contract table says', async () => {
  const differences: string[] = []
  let count = 0
  for (const name of sections) {
    const section = contractTable.find((each) => each.name === name)!
    const rows = section.rows
      .filter((row) => implemented.test(row.call) && isReachable(row))
      .map((row) => ({ ...row, doubles: ['memory'] as const }))
    count += rows.length
    differences.push(
      ...(await runSection(createTarget(createMemoryCluster(['pve1', 'pve2'], [])), { ...section, rows })),
    )
  }
  assert.ok(differences.length === 0, `\n${differences.join('\n')}`)
  assert.ok(count >= 27, `only ${count} rows`)
})

test.run()
