/** Runs the contract table on the two clusters in memory: that of `upkeep` and `maintenance`, and the shutdown program's. */
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createGuest, createMemoryCluster, type MemoryCluster } from '../../deployment/labs/memory-cluster.ts'
import type { ContractRow } from '../../proxmox/contract/row.ts'
import { runSection, type ContractTarget, type ShellResult } from '../../proxmox/contract/runner.ts'
import { contractTable } from '../../proxmox/contract/table.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'

interface MemoryDouble {
  /** Matches the calls that it implements. */
  readonly implemented: RegExp
  adapt?(row: ContractRow): ContractRow
  /** The commands that prepare a row or observe its effect. Returns null for those that `call` handles. */
  setUp(node: string, words: readonly string[]): Promise<string | null>
  call(node: string, words: readonly string[]): Promise<ShellResult>
}

/** Neither double has disks, locks, PID files, storage.cfg or pvestatd, and every start succeeds. */
const unreachableSetUp = /break_start|edit_conf|systemctl|_lock|storages/
const unreachableTitle =
  /^(?:qm migrate fails if its task|a \w+ VM has \w+ PID file|an offline storage|the API handlers|the newest task|\w+ migrate (?:copies the disks|fails if the target lacks))/

/** Each call goes to this process through descriptor 3. The reply is one line: the exit code and the output. */
const prelude = String.raw`call() {
  printf '%s\n' "$*" >&3 && read -r code output <&3
  if [ "$code" -eq 0 ]; then printf %b "$output"; else printf %b "$output" >&2; fi
  return "$code"
}
for name in pct qm pvesh pvesr container vm ha_guest pause_vm replicate conf_of cat; do eval "$name() { call $name \"\$@\"; }"; done
for name in in_cluster storages provide_images wait_for_container zfs_storage repair_start pause_replication; do eval "$name() { :; }"; done
alias ha-manager='call ha-manager'
prints() { pattern=$1 && shift && call "$@" | grep -Eq -e "$pattern"; }
write() { read -r line && call write "$line"; }
patience=0`

/** The functions of set-up.sh. */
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
  else if (`${name} ${id}` === 'ha-manager status')
    return guests.map(({ vmid, node, hastate }) => `service ct:${vmid} (${node}, ${hastate})\n`).join('')
  else if (name === 'conf_of') return `nodes/${byName(id).node}/\n`
  else if (name === 'cat') {
    const { stdout } = await commands.query('pve2', ['pvesh', 'get', '/nodes/pve2/replication'])
    const jobs = JSON.parse(stdout) as readonly { id: string; target: string }[]
    return jobs.map((job) => `local: ${job.id}\n\ttarget ${job.target}\n\tsource pve2\n`).join('')
  } else return null
  return ''
}

function createTarget(double: MemoryDouble): ContractTarget {
  const run: ContractTarget['run'] = async (node, script) => {
    const shell = spawn('sh', ['-c', script], {
      env: { PATH: '/usr/bin:/bin' },
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    })
    const ending = Promise.all([text(shell.stdout!), text(shell.stderr!), once(shell, 'exit')])
    const channel = shell.stdio[3] as Duplex
    for await (const line of createInterface(channel)) {
      const words = line.split(' ')
      const stdout = await double.setUp(node, words)
      const result = stdout === null ? await double.call(node, words) : { exit: 0, stdout, stderr: '' }
      channel.write(`${result.exit} ${(result.stdout + result.stderr).replaceAll('\n', String.raw`\n`)}\n`)
    }
    const [stdout, stderr] = await ending
    return { exit: shell.exitCode, stdout, stderr }
  }
  return { name: 'memory', prelude, run }
}

/** Runs the rows that the double implements, and expects it to refuse all other calls. */
async function assertContract(double: MemoryDouble, minimumRows: number): Promise<void> {
  const differences: string[] = []
  let count = 0
  for (const section of contractTable) {
    const rows: ContractRow[] = []
    for (const row of section.rows) {
      if (double.implemented.test(row.call)) {
        if (unreachableSetUp.test(row.given ?? '') || unreachableTitle.test(row.title)) continue
        rows.push({ ...row, ...double.adapt?.(row), doubles: ['memory'] })
      } else if (row.file === undefined) {
        const { exit, stderr } = await double.call(
          'pve1',
          row.call
            .replace(/^LC_ALL=\S+ /, '')
            .replaceAll(/["']/g, '')
            .split(/\s+/),
        )
        if (exit === 0 || !stderr.includes('is not implemented'))
          differences.push(`expected "not implemented": ${row.call}`)
      }
    }
    count += rows.length
    // A row that neither double implements creates VM 201.
    const given = section.name === 'vm-creation' ? 'vm 201' : (section.given ?? '')
    differences.push(...(await runSection(createTarget(double), { ...section, given, rows })))
  }
  assert.ok(differences.length === 0, `\n${differences.join('\n')}`)
  assert.ok(count >= minimumRows, `only ${count} rows`)
}

test('the cluster of upkeep and maintenance behaves as the contract table says', () => {
  const cluster = createMemoryCluster(['pve1', 'pve2'], [])
  const double: MemoryDouble = {
    implemented:
      /^(?:(?:pct|qm) (?:status|start|migrate|resume) |pvesr schedule-now|ha-manager (?:set|crm-command node-)|pvesh create \S+all |pvesh get \/(?:cluster\/(?:resources|options)|nodes\/\w+\/(?:status|replication|storage|tasks)) )/,
    setUp: (_node, words) => setUp(cluster, words),
    call: (node, words) => cluster.commands.query(node, words),
  }
  return assertContract(double, 30)
})

/** Replaces earlier rows that the shutdown program's double does not implement. */
const powerSetUp: Readonly<Record<string, string>> = {
  'pct shutdown returns when the container has stopped': 'pct start 110',
  'arm-ha arms HA again': 'ha-manager crm-command disarm-ha ignore; prints disarmed ha-manager status',
}
const withPython = testUnlessSkipped(existsSync('/usr/bin/python3') ? null : 'python3 is not installed', test)

withPython('the cluster of the shutdown program behaves as the contract table says', async () => {
  const server = spawn('/usr/bin/python3', ['-B', join(repositoryRoot, 'test/renderers/power/contract_server.py')], {
    env: { PYTHONPATH: join(repositoryRoot, 'renderers/shared/power/program') },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const replies = createInterface(server.stdout)[Symbol.asyncIterator]()
  const ask = async <Reply>(...request: readonly unknown[]) => {
    server.stdin.write(`${JSON.stringify(request)}\n`)
    return JSON.parse(String((await replies.next()).value)) as Reply
  }
  const double: MemoryDouble = {
    implemented:
      /^(?:(?:pct|qm) shutdown .*--forceStop|ha-manager (?:set|crm-command arm-ha)|pvesh \w+ \/nodes\/\w+\/(?:startall|storage|replication) )/,
    // The program does not read error messages, so the double has none.
    adapt: (row) => ({ ...row, stderr: /^$/, given: powerSetUp[row.title] ?? row.given ?? '' }),
    setUp: (node, words) => ask('setUp', node, words),
    call: (node, words) => ask('call', node, words),
  }
  await assertContract(double, 10).finally(() => server.stdin.end())
})

test.run()
