/**
 * A program for `runTwinProgram`. Sets a lab up by hand from tutorials, then takes it through its whole life cycle with
 * the command line alone: import, check, deploy, a change, release. Prints the results as JSON.
 */
import { execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { repositoryRoot } from '../../../conventions/source-tree.ts'
import { handConfiguredFiles } from '../../../inventory/hand-configured-files.ts'
import { openTestTwin } from './test-twin.ts'

export interface AdoptionResult {
  /** The result of each command, in order. */
  readonly ran: readonly CommandRecord[]
  /** Existing files on the hosts that the first deployment changed. */
  readonly changed: readonly string[]
  /** Units that were restarted by the first deployment, and by the release of the hosts. */
  readonly restarted: readonly [adopted: readonly string[], released: readonly string[]]
  /** The packet loss from a guest to the virtual router while the hosts were adopted. */
  readonly lost: string
  /** The name server's response for its own name, before and after the change. */
  readonly names: readonly [string, string]
  /** The files that quorate still stores at the end, by their original path, such as "dns1: /etc/dnsmasq.conf". */
  readonly left: readonly string[]
}

interface CommandRecord {
  readonly words: string
  readonly exit: number
  readonly said: string
}

const { context, folder } = await openTestTwin()
const { twin, nodes } = context
const files = handConfiguredFiles('young')
const repository = join(folder, 'desk/repository')
const ran: CommandRecord[] = []
/** The corosync authkey that the nodes share. */
const key = randomBytes(96).toString('base64')

await twin.startNodes(nodes)
for (const node of nodes) await setUp(node)
for (const node of nodes) await shOrThrow(node, 'systemctl enable --now corosync keepalived')
await twin.startGuests()
await copyFile('dns1', '/etc/dnsmasq.conf')
await shOrThrow('dns1', 'systemctl enable dnsmasq && systemctl restart dnsmasq')
await until('pve1', 'corosync-quorumtool -s | grep -q "^Total votes: *3"')
await until('pve1', 'ping -c 1 -W 1 10.0.1.1')

await mkdir(repository, { recursive: true })
await writeFile(join(repository, '../key'), twin.privateKey, { mode: 0o600 })
await writeFile(join(repository, '../pins'), twin.knownHosts)
const hosts = { pve1: '198.51.100.11', pve2: '203.0.113.12', pve3: '192.0.2.13', dns1: '10.0.1.53' }
const hostArgs = Object.entries(hosts).map(([host, address]) => `${host}=${address}`)
const identity = await generateIdentity()
const rule = `creation_rules: [{ path_regex: 'lab/secrets\\.yaml$', age: ${await identityToRecipient(identity)} }]\n`
await writeFile(join(repository, '.sops.yaml'), rule)
await quorate('import', ...hostArgs, '--known-hosts', '../pins', '--identity', '../key')
await commit('as it was found')
await quorate('check')
await quorate('deploy', '--identity', '../key')

const dnsQuery = 'dig +short +time=2 +tries=1 @10.0.1.53 dns1.example.lab'
const unnamed = await shOrThrow('dns1', dnsQuery)
const [filesBefore, running] = [await fileChecksums(), await invocationIds()]
const ping = spawn('ip', ['netns', 'exec', 'dns1', 'ping', '-i', '0.1', '10.0.1.1'], {
  stdio: ['ignore', 'pipe', 'inherit'],
})
let pinged = ''
ping.stdout.on('data', (chunk: Buffer) => (pinged += chunk.toString()))
const pingEnded = new Promise((resolve) => ping.once('close', resolve))
await quorate('deploy', '--identity', '../key', '--apply')
ping.kill('SIGINT')
await pingEnded
const [filesAfter, adopted] = [await fileChecksums(), await invocationIds()]

const dnsmasq = 'network: services\nlease: 48h\nservers: { dns1: { ranges: [10.0.1.100-10.0.1.199] } }\n'
await writeFile(join(repository, 'lab/services/dnsmasq.yaml'), dnsmasq)
await commit('names and leases come from the lab')
await quorate('deploy', '--identity', '../key', '--apply')
const named = await shOrThrow('dns1', dnsQuery)
const changed = await invocationIds()
await quorate('release', ...Object.keys(hosts), '--identity', '../key', '--apply')
const released = await invocationIds()
const result: AdoptionResult = {
  ran,
  changed: filesBefore.filter((file) => !filesAfter.includes(file)),
  restarted: [running.filter((run) => !adopted.includes(run)), changed.filter((run) => !released.includes(run))],
  lost: /[\d.]+% packet loss/.exec(pinged)?.[0] ?? pinged,
  names: [unnamed.trim(), named.trim()],
  left: Object.keys(hosts).flatMap((host) => remainingStateFiles(host).map((path) => `${host}: ${path}`)),
}
await twin.close()
process.stdout.write(JSON.stringify(result), () => process.exit(0))

function remainingStateFiles(host: string): readonly string[] {
  const state = join(twin.machine(host).root, 'var/lib/quorate')
  if (!existsSync(state)) return []
  const list = join(state, 'adopted/list')
  return existsSync(list) ? (readFileSync(list, 'utf8').match(/\/.+/g) ?? []) : [state]
}

/** Adds to a freshly installed node a bridge for guests, the VPNs, and the corosync and keepalived configuration. */
async function setUp(node: string): Promise<void> {
  const bridge = `
auto vmbr1
iface vmbr1 inet static
        address 10.0.1.1${nodes.indexOf(node) + 1}/24
        bridge-ports none
        bridge-stp off
        bridge-fd 0
`
  await shOrThrow(
    node,
    'cat >>/etc/network/interfaces && mkdir -p /etc/iproute2/rt_tables.d && ifreload -a',
    [],
    bridge,
  )
  // corosync.conf goes last, because /etc/pve is writable only with a quorum once the cluster exists.
  const paths = Object.keys(files[node] ?? {}).toSorted((path) => (path === '/etc/pve/corosync.conf' ? 1 : -1))
  for (const path of paths) {
    // Only pve1 writes to /etc/pve, because all members share the cluster file system.
    const isElsewhere = path === '/etc/corosync/corosync.conf' || (path.startsWith('/etc/pve/') && node !== 'pve1')
    if (path !== '/etc/network/interfaces' && !isElsewhere) await copyFile(node, path)
  }
  // Leaves the node as pvecm does. With a new database, /etc/pve starts from corosync's local configuration, which
  // makes the node a cluster member.
  await shOrThrow(node, 'umask 077; cat >/etc/corosync/authkey', [], key)
  const resetCluster =
    'cat >/etc/corosync/corosync.conf && systemctl stop pve-cluster && rm -f /var/lib/pve-cluster/config.db*'
  if (node !== 'pve1') await shOrThrow(node, resetCluster, [], files['pve1']?.['/etc/pve/corosync.conf']?.text)
  await shOrThrow(node, 'systemctl restart pve-cluster')
  await shOrThrow(
    node,
    'sysctl -q -p /etc/sysctl.d/99-router.conf && systemctl enable --now tinc@cluster tinc@services',
  )
}

async function copyFile(host: string, path: string): Promise<void> {
  const { text = '', mode = '0644' } = files[host]?.[path] ?? {}
  await shOrThrow(host, 'mkdir -p "$(dirname "$1")" && cat >"$1"', [path], text)
  if (!path.startsWith('/etc/pve/')) await shOrThrow(host, 'chmod "$1" "$2"', [mode, path])
}

async function shOrThrow(host: string, script: string, args: readonly string[] = [], input?: string): Promise<string> {
  const { exit, stdout, stderr } = await twin
    .machine(host)
    .exec(['/bin/sh', '-c', `cd /; ${script}`, 'sh', ...args], input)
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

/** Runs a quorate command in the user's repository. */
async function quorate(...args: readonly string[]): Promise<void> {
  const env = { ...process.env, SOPS_AGE_KEY: identity }
  const argv = [join(repositoryRoot, 'scripts/launcher.js'), ...args]
  const record = await new Promise<CommandRecord>((resolve) => {
    const child = execFile(process.execPath, argv, { cwd: repository, env }, (_, stdout, stderr) =>
      resolve({ words: args.join(' '), exit: child.exitCode ?? -1, said: stdout + stderr }),
    )
  })
  process.stderr.write(`$ quorate ${record.words}\n${record.said}(exit ${record.exit})\n`)
  ran.push(record)
}

async function commit(message: string): Promise<void> {
  const author = ['-c', 'user.name=owner', '-c', 'user.email=owner@example.org']
  for (const args of [
    ['init', '-q'],
    ['add', '--all'],
    [...author, 'commit', '-qm', message],
  ])
    await new Promise<void>((resolve, reject) =>
      execFile('git', args, { cwd: repository }, (error) => (error === null ? resolve() : reject(error))),
    )
}

/** Returns the checksums of the hand-written files, each with its host and path. */
async function fileChecksums(): Promise<readonly string[]> {
  const all = Object.entries(files).map(async ([host, hostFiles]) => {
    const sums = await shOrThrow(
      host,
      'sha256sum -- "$@"',
      Object.keys(hostFiles).filter((path) => path !== '/etc/resolv.conf'),
    )
    return sums.split('\n').map((line) => `${host} ${line}`)
  })
  return (await Promise.all(all)).flat()
}

/** Returns systemd's invocation ID for each host and unit. */
async function invocationIds(): Promise<readonly string[]> {
  const units = (host: string) =>
    host === 'dns1' ? ['dnsmasq'] : ['tinc@cluster', 'tinc@services', 'corosync', 'keepalived']
  const all = Object.keys(hosts).flatMap((host) =>
    units(host).map(
      async (unit) => `${host} ${unit} ${await shOrThrow(host, `systemctl show -P InvocationID ${unit}`)}`,
    ),
  )
  return Promise.all(all)
}
