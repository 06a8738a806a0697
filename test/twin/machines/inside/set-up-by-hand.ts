/**
 * Runs enclosed, as a program: sets a lab up as its owner did by tutorials, without quorate, and then goes that owner's whole way with it, by the
 * command line alone: import, check, deploy, a change, release. Prints a JSON document with what became of it.
 */
import { execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { top } from '../../../house/source-tree.ts'
import { handMade } from '../../../inventory/hand-made.ts'
import { ownStage } from './own-stage.ts'

export interface Found {
  /** What each command came to, in their order. */
  readonly ran: readonly Ran[]
  /** Files that were on the hosts before the first deployment, and that it changed. */
  readonly changed: readonly string[]
  /** Units that were in another run after it than before, and after the hosts were let go. */
  readonly restarted: readonly [adopted: readonly string[], released: readonly string[]]
  /** Of what a guest sent to the virtual router while the hosts were taken over. */
  readonly lost: string
  /** What the name server says of itself before the change and after it. */
  readonly names: readonly [string, string]
  /** What quorate keeps at the end, by the path where it was: "dns1: /etc/dnsmasq.conf". */
  readonly left: readonly string[]
}

interface Ran {
  readonly words: string
  readonly exit: number
  readonly said: string
}

const { context, folder } = await ownStage()
const { twin, nodes } = context
const files = handMade('young')
const desk = join(folder, 'desk/repository')
const ran: Ran[] = []
/** Of corosync: the nodes know each other by it. */
const key = randomBytes(96).toString('base64')

await twin.startNodes(nodes)
for (const node of nodes) await setUp(node)
for (const node of nodes) await must(node, 'systemctl enable --now corosync keepalived')
await twin.startGuests()
await put('dns1', '/etc/dnsmasq.conf')
await must('dns1', 'systemctl enable dnsmasq && systemctl restart dnsmasq')
await until('pve1', 'corosync-quorumtool -s | grep -q "^Total votes: *3"')
await until('pve1', 'ping -c 1 -W 1 10.0.1.1')

await mkdir(desk, { recursive: true })
await writeFile(join(desk, '../key'), twin.privateKey, { mode: 0o600 })
await writeFile(join(desk, '../pins'), twin.knownHosts)
const hosts = { pve1: '198.51.100.11', pve2: '203.0.113.12', pve3: '192.0.2.13', dns1: '10.0.1.53' }
const words = Object.entries(hosts).map(([host, address]) => `${host}=${address}`)
const identity = await generateIdentity()
const rule = `creation_rules: [{ path_regex: 'lab/secrets\\.yaml$', age: ${await identityToRecipient(identity)} }]\n`
await writeFile(join(desk, '.sops.yaml'), rule)
await quorate('import', ...words, '--known-hosts', '../pins', '--identity', '../key')
await commit('as it was found')
await quorate('check')
await quorate('deploy', '--identity', '../key')

const asked = 'dig +short +time=2 +tries=1 @10.0.1.53 dns1.example.lab'
const unnamed = await must('dns1', asked)
const [there, running] = [await contents(), await runs()]
const ping = spawn('ip', ['netns', 'exec', 'dns1', 'ping', '-i', '0.1', '10.0.1.1'], {
  stdio: ['ignore', 'pipe', 'inherit'],
})
let pinged = ''
ping.stdout.on('data', (chunk: Buffer) => (pinged += chunk.toString()))
const pingEnded = new Promise((resolve) => ping.once('close', resolve))
await quorate('deploy', '--identity', '../key', '--apply')
ping.kill('SIGINT')
await pingEnded
const [kept, adopted] = [await contents(), await runs()]

const dnsmasq = 'network: services\nlease: 48h\nservers: { dns1: { ranges: [10.0.1.100-10.0.1.199] } }\n'
await writeFile(join(desk, 'lab/services/dnsmasq.yaml'), dnsmasq)
await commit('names and leases come from the lab')
await quorate('deploy', '--identity', '../key', '--apply')
const named = await must('dns1', asked)
const changed = await runs()
await quorate('release', ...Object.keys(hosts), '--identity', '../key', '--apply')
const released = await runs()
const found: Found = {
  ran,
  changed: there.filter((file) => !kept.includes(file)),
  restarted: [running.filter((run) => !adopted.includes(run)), changed.filter((run) => !released.includes(run))],
  lost: /[\d.]+% packet loss/.exec(pinged)?.[0] ?? pinged,
  names: [unnamed.trim(), named.trim()],
  left: Object.keys(hosts).flatMap((host) => keptOn(host).map((path) => `${host}: ${path}`)),
}
await twin.close()
process.stdout.write(JSON.stringify(found), () => process.exit(0))

function keptOn(host: string): readonly string[] {
  const state = join(twin.machine(host).root, 'var/lib/quorate')
  if (!existsSync(state)) return []
  const list = join(state, 'adopted/list')
  return existsSync(list) ? (readFileSync(list, 'utf8').match(/\/.+/g) ?? []) : [state]
}

/** A node with what its installer left, a bridge for guests, VPNs, and the cluster's and the router's configuration. */
async function setUp(node: string): Promise<void> {
  const bridge = `
auto vmbr1
iface vmbr1 inet static
        address 10.0.1.1${nodes.indexOf(node) + 1}/24
        bridge-ports none
        bridge-stp off
        bridge-fd 0
`
  await must(node, 'cat >>/etc/network/interfaces && mkdir -p /etc/iproute2/rt_tables.d && ifreload -a', [], bridge)
  // From the moment that there is a cluster it can be written to with a quorum only.
  const paths = Object.keys(files[node] ?? {}).toSorted((path) => (path === '/etc/pve/corosync.conf' ? 1 : -1))
  for (const path of paths) {
    // The cluster file system is one for all, as soon as they are members.
    const isElsewhere = path === '/etc/corosync/corosync.conf' || (path.startsWith('/etc/pve/') && node !== 'pve1')
    if (path !== '/etc/network/interfaces' && !isElsewhere) await put(node, path)
  }
  // As pvecm leaves it: with a new database /etc/pve begins with what corosync has, and with that it is one of a cluster.
  await must(node, 'umask 077; cat >/etc/corosync/authkey', [], key)
  const young =
    'cat >/etc/corosync/corosync.conf && systemctl stop pve-cluster && rm -f /var/lib/pve-cluster/config.db*'
  if (node !== 'pve1') await must(node, young, [], files['pve1']?.['/etc/pve/corosync.conf']?.text)
  await must(node, 'systemctl restart pve-cluster')
  await must(node, 'sysctl -q -p /etc/sysctl.d/99-router.conf && systemctl enable --now tinc@cluster tinc@services')
}

async function put(host: string, path: string): Promise<void> {
  const { text = '', mode = '0644' } = files[host]?.[path] ?? {}
  await must(host, 'mkdir -p "$(dirname "$1")" && cat >"$1"', [path], text)
  if (!path.startsWith('/etc/pve/')) await must(host, 'chmod "$1" "$2"', [mode, path])
}

async function must(host: string, script: string, more: readonly string[] = [], input?: string): Promise<string> {
  const { exit, stdout, stderr } = await twin
    .machine(host)
    .exec(['/bin/sh', '-c', `cd /; ${script}`, 'sh', ...more], input)
  if (exit !== 0) throw new Error(`${host}: ${script}: ${stderr}${stdout}`)
  return stdout
}

async function until(host: string, script: string): Promise<void> {
  for (let tries = 0; tries < 60; tries += 1) {
    if ((await twin.machine(host).exec(['/bin/sh', '-c', `cd /; ${script}`])).exit === 0) return
    await sleep(1000)
  }
  throw new Error(`${host}: in a minute this did not come true: ${script}`)
}

/** The command, at the desk of the lab's owner. */
async function quorate(...all: readonly string[]): Promise<void> {
  const env = { ...process.env, SOPS_AGE_KEY: identity }
  const argv = [join(top, 'scripts/launcher.js'), ...all]
  const one = await new Promise<Ran>((resolve) => {
    const child = execFile(process.execPath, argv, { cwd: desk, env }, (_, stdout, stderr) =>
      resolve({ words: all.join(' '), exit: child.exitCode ?? -1, said: stdout + stderr }),
    )
  })
  process.stderr.write(`$ quorate ${one.words}\n${one.said}(exit ${one.exit})\n`)
  ran.push(one)
}

async function commit(why: string): Promise<void> {
  const who = ['-c', 'user.name=owner', '-c', 'user.email=owner@example.org']
  for (const all of [
    ['init', '-q'],
    ['add', '--all'],
    [...who, 'commit', '-qm', why],
  ])
    await new Promise<void>((resolve, reject) =>
      execFile('git', all, { cwd: desk }, (error) => (error === null ? resolve() : reject(error))),
    )
}

/** By host and path, what the files say that the owner wrote. */
async function contents(): Promise<readonly string[]> {
  const all = Object.entries(files).map(async ([host, own]) => {
    const sums = await must(
      host,
      'sha256sum -- "$@"',
      Object.keys(own).filter((path) => path !== '/etc/resolv.conf'),
    )
    return sums.split('\n').map((line) => `${host} ${line}`)
  })
  return (await Promise.all(all)).flat()
}

/** By host and unit, the run that it is in. */
async function runs(): Promise<readonly string[]> {
  const units = (host: string) =>
    host === 'dns1' ? ['dnsmasq'] : ['tinc@cluster', 'tinc@services', 'corosync', 'keepalived']
  const all = Object.keys(hosts).flatMap((host) =>
    units(host).map(async (unit) => `${host} ${unit} ${await must(host, `systemctl show -P InvocationID ${unit}`)}`),
  )
  return Promise.all(all)
}
