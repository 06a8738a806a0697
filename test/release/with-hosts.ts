/** Runs a history on simulated hosts with one version's own harness, and records what the hosts got. */
import { execFileSync } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { createRequire, syncBuiltinESMExports } from 'node:module'
import type * as Net from 'node:net'
import { basename, dirname, join } from 'node:path'
import type { readClusterState } from '../deployment/histories/cluster-state.ts'
import type * as Commands from '../deployment/histories/commands.ts'
import type { HistoryBench } from '../deployment/histories/history-bench.ts'
import type { DeployerRun, createTransport, runDeployer } from '../deployment/histories/run-deployer.ts'
import type { runHistory } from '../deployment/histories/run-histories.ts'
import type { runCommandLine } from '../deployment/labs/cli-lab.ts'
import { withTempFolder } from '../tools/folders.ts'
import type { Observations } from './differences.ts'
import { importVersion } from './versions.ts'
import { readFiles } from './without-hosts.ts'

/** Every version that is compared must export these names, with these signatures. */
export type Harness = typeof Commands & {
  readonly runHistory: typeof runHistory
  readonly runDeployer: typeof runDeployer
  readonly createTransport: typeof createTransport
  readonly readClusterState: typeof readClusterState
  readonly runCommandLine: typeof runCommandLine
  /** Sets the function that histories call as `runDeployer`. */
  replace(other: typeof runDeployer): void
}

export interface HistoryCase {
  readonly kind: 'history'
  readonly name: string
  /** As they print, such as "renameGuest(120)". */
  readonly commands: readonly string[]
}

/** One export from each file of the harness. */
export const harnessExports = [
  'renameGuest',
  'deployOlderDestruction',
  'runHistory',
  'createTransport',
  'readClusterState',
  'runCommandLine',
]

export async function loadHarness(root: string): Promise<Harness> {
  // The copy keeps the original runDeployer.
  return { ...((await importVersion(root, harnessExports, 'runDeployer')) as Harness) }
}

/** Lets a history go on with any code. */
export function customCommand(run: Commands.HistoryCommand['run']): Commands.HistoryCommand {
  return { check: () => true, run, toString: () => '' }
}

export async function observeHistory(harness: Harness, { commands }: HistoryCase): Promise<Observations> {
  const seen: Observations = {}
  let mask = (text: string) => text
  let runs = 0
  // The first command starts the recording, because only a process's first history deploys the initial lab.
  const start = customCommand(async (_model, { bench }) =>
    harness.replace(async (...args) => {
      const run = await harness.runDeployer(...args)
      Object.assign(seen, describeRun(`run ${(runs += 1)}`, run))
      mask = createMask(bench)
      return run
    }),
  )
  const finish = customCommand(async (model, system) => {
    await harness.deploy({}, null, 'recover').run(model, system)
    Object.assign(seen, readHosts(harness, system.bench), await observeReports(harness, system.bench))
  })
  try {
    await harness.runHistory([start, ...commands.map((text) => parseCommand(harness, text)), finish])
  } catch (error) {
    seen['error'] = `${(error as Error).message}\n`
  } finally {
    harness.replace(harness.runDeployer)
  }
  return Object.fromEntries(Object.entries(seen).map(([label, text]) => [mask(label), mask(text)]))
}

function parseCommand(harness: Harness, text: string): Commands.HistoryCommand {
  const [, name = '', args] = /^(\w+)\((.*)\)$/.exec(text) ?? []
  const create = (harness as unknown as Record<string, (...args: unknown[]) => Commands.HistoryCommand>)[name]
  if (create === undefined) throw new Error(`this version has no command ${name}`)
  return create(...JSON.parse(`[${args}]`))
}

/** Hosts are called concurrently, so only each host's own order of calls is compared. */
function describeRun(label: string, { outcome, calls }: DeployerRun): Observations {
  const seen = { [`${label}: outcome`]: outcome === null ? 'killed\n' : `${JSON.stringify(outcome)}\n` }
  for (const { host, verb, args, input } of calls) {
    const lines = [[verb, ...args].join(' '), ...input.map((fields) => `  ${fields.join(' | ')}`)]
    seen[`${label}: calls to ${host}`] = `${seen[`${label}: calls to ${host}`] ?? ''}${lines.join('\n')}\n`
  }
  return seen
}

const hostsFolder = ({ hosts }: HistoryBench) => dirname(hosts.folder('pve1'))

/** The simulator's own files, random keys, logs, and the generations, whose content the calls already show. */
const ignoredFiles =
  /:\/(dev|lib|proc|run|tmp|var\/lib\/(pve-cluster|quorate\/generations))\/|\/etc\/pve(\/\.\w+)?$|\.log$|\/(authkey|id_rsa|ssh_host_)[^/]*$/

/** The copies of the host script are source code. Its calls and their effects are compared instead. */
const hostScriptCopies = /:\/var\/lib\/quorate\/(?:(?:packages\/)?host|making\/\d+)\.sh$/

function readHosts(harness: Harness, bench: HistoryBench): Observations {
  const files = readFiles(join(bench.hosts.folder('pve1'), 'etc/pve'), 'cluster:/etc/pve/')
  for (const entry of readdirSync(hostsFolder(bench), { withFileTypes: true })) {
    if (entry.isDirectory() && !entry.name.startsWith('.'))
      Object.assign(files, readFiles(join(hostsFolder(bench), entry.name), `${entry.name}:/`))
  }
  const { guests, backups } = harness.readClusterState(bench.hosts)
  const states = [...guests].map(
    ([vmid, { node, isRunning, volumes }]) =>
      `${vmid} ${isRunning ? 'runs' : 'is stopped'} on ${node}: ${Object.keys(volumes).toSorted().join(' ')}\n`,
  )
  return {
    ...Object.fromEntries(
      Object.entries(files).filter(([label]) => !ignoredFiles.test(label) && !hostScriptCopies.test(label)),
    ),
    guests: states.join(''),
    backups: `${Object.keys(backups).toSorted().join('\n')}\n`,
  }
}

const nodeAddresses = { pve1: '192.0.2.11', pve2: '192.0.2.12' }

/** The commands that only read the hosts. */
async function observeReports(harness: Harness, bench: HistoryBench): Promise<Observations> {
  const seen: Observations = {}
  const run = async (line: string, options: string) => {
    const { transport } = harness.createTransport(bench.hosts, null)
    const { exit, printed } = await harness.runCommandLine(transport, `${line} ${options}`)
    seen[line] = `exit ${exit}\n${printed}`
  }
  for (const line of ['status', 'status --json', 'drift', 'pull']) await run(line, `--lab ${bench.lab}`)
  const start = process.cwd()
  await withTempFolder(async (folder) => {
    process.chdir(folder)
    writeFileSync('key', bench.hosts.privateKey, { mode: 0o600 })
    writeFileSync('known_hosts', bench.hosts.knownHosts)
    const hosts = Object.entries(nodeAddresses).map((pair) => pair.join('='))
    await withRedirectedNodes(bench, () =>
      run('import', `${hosts.join(' ')} --identity key --known-hosts known_hosts --out lab`),
    )
    Object.assign(seen, readFiles('lab', 'imported '))
  }).finally(() => process.chdir(start))
  return seen
}

/** `import` takes no transport. Its connections go to the simulated nodes' loopback ports, and nowhere else. */
async function withRedirectedNodes({ hosts }: HistoryBench, use: () => Promise<void>): Promise<void> {
  const net = createRequire(import.meta.url)('node:net') as { connect: typeof Net.connect }
  const { connect } = net
  net.connect = ((options: Net.TcpNetConnectOpts) => {
    const [node] = Object.entries(nodeAddresses).find(([, address]) => address === options.host) ?? []
    if (node === undefined) throw new Error(`${options.host} is not a simulated node`)
    return connect({ ...options, host: '127.0.0.1', port: hosts.node(node).port })
  }) as typeof Net.connect
  syncBuiltinESMExports()
  try {
    await use()
  } finally {
    net.connect = connect
    syncBuiltinESMExports()
  }
}

const masks: readonly (readonly [RegExp, string])[] = [
  [/\d{4}[-_]\d\d[-_]\d\d[T -]\d\d[:_]\d\d[:_]\d\d(\.\d+)?/g, '<time>'],
  [/--since \S+/g, '--since <time>'],
  [/(?<="(?:attempts|empty)Since":)\d+/g, '0'],
  [/\d+ (s|min|h) ago/g, '<age> ago'],
  [/\b[0-9a-f]{16}\b/g, '<token>'],
  [/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, '<uuid>'],
  [/(ssh-ed25519|ssh-rsa) AAAA\S+/g, '$1 <key>'],
  // The record "deployed" holds a time.
  [/(?<=deployed \| )[0-9a-f]{64}|[0-9a-f]{64}(?= +deployed$)/gm, '<hash>'],
  // So does jobs.cfg while pruning is paused. The record "files" has the hash of what was written then.
  [/(?<=^\/etc\/pve\/jobs\.cfg\t.*\t)[0-9a-f]{64}$|[0-9a-f]{64}(?= +files$)/gm, '<hash>'],
]

/** Hides what differs between two runs of the same version. */
function createMask(bench: HistoryBench): (text: string) => string {
  const commits = execFileSync('git', ['rev-list', '--reverse', 'HEAD'], { cwd: bench.lab, encoding: 'utf8' })
  return (text) => {
    // Records that are sent as base64 hold commits and times too.
    let masked = text.replaceAll(/\beyJ[\w+/]+=*/g, (json) => Buffer.from(json, 'base64').toString())
    masked = masked.replaceAll(hostsFolder(bench), '<hosts>').replaceAll(dirname(bench.lab), '<repository>')
    // Advice names the lab by a relative path, which has only this part if the checkout is in the same temporary folder.
    masked = masked.replaceAll(basename(dirname(bench.lab)), '<repository>')
    for (const [index, commit] of commits.trim().split('\n').entries())
      masked = masked.replaceAll(new RegExp(`\\b${commit.slice(0, 7)}[0-9a-f]*`, 'g'), `<commit ${index + 1}>`)
    for (const [pattern, replacement] of masks) masked = masked.replaceAll(pattern, replacement)
    return masked
  }
}
