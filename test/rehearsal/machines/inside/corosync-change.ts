/**
 * A program for `runTwinProgram`. Deploys the example lab's nodes on a twin, then deploys changes to their shared
 * corosync.conf, and prints the result of each as JSON.
 */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import type { RolloutStepPhase } from '../../../../scripts/lib/hosts/event.ts'
import { waitForRollbackTimers } from '../../../../scripts/lib/rehearsal/inject-fault.ts'
import { rehearsalHealthTimeoutMs } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { waitForTwinHealth } from '../../../../scripts/lib/rehearsal/sampling/group-health.ts'
import { openTestTwin } from './test-twin.ts'

export interface CorosyncChangeResult {
  readonly name: string
  /** Null if the deployer was killed. */
  readonly exit: number | null
  readonly why: string
  /** The minimum number of nodes that were quorate at the same time. */
  readonly fewest: number
  /**
   * Seconds from activation until all nodes had lost the quorum (`lost`) and until they had regained it (`back`). Null
   * if that did not happen.
   */
  readonly lost: number | null
  readonly back: number | null
  /** config_version in /etc/pve, and in each node's local copy. */
  readonly numbers: readonly number[]
  /** The token in /etc/pve, and in each node's local copy. Null if none is set. */
  readonly tokens: readonly (number | null)[]
  /** How often corosync was started on each node during the change. A node's journal does not survive a power cut. */
  readonly starts: readonly number[]
  /** Why the groups were unhealthy at the end, or null if they were healthy. */
  readonly unwell: string | null
  /**
   * The exit code and the number of steps of a following run that deploys the configuration that should now be in
   * place.
   */
  readonly again: readonly [number | null, number]
}

/** The simulated network cannot keep up with this token timeout. */
const tooShortTokenMs = 1500

const log = (text: string) => process.stderr.write(`${text}\n`)
const { context, base, changed, sideOf } = await openTestTwin()
const withToken = (token: number) =>
  changed([['services/corosync.yaml', 'links: [cluster]', `links: [cluster]\ntoken: ${token}`]])
const [good, bad] = [await withToken(4000), await withToken(tooShortTokenMs)]
const { twin, nodes, guests } = context
const groups = context.groups.filter(({ members }) => members.every(({ host }) => nodes.includes(host)))
await twin.startNodes(nodes)
const first = await deployTarget(base, true)
if (first?.exit !== 0) throw new Error(JSON.stringify(first?.failure))
await waitUntilHealthy()
for (const node of nodes) await execOrThrow(node, ['systemd-run', '--unit=hasty', '/bin/sh', '-c', packetDropScript()])

const results: CorosyncChangeResult[] = []
results.push(await tryChange('a longer token', good, null))
results.push(await tryChange('a token that is too short', bad, null))
results.push(
  await tryChange('the token is too short, and the deployer is killed', bad, { at: 'activated', happens: () => {} }),
)
const reboot = { at: 'armed', happens: () => powerCycle('pve2') } as const
results.push(
  await tryChange('the deployer is killed, and a node is power-cycled before anything is written', good, reboot),
)
const outage = {
  at: 'activated',
  happens: async () => {
    await Promise.all(nodes.map(powerCycle))
  },
} as const
results.push(await tryChange('all nodes lose power after the short token is activated', bad, outage))
await twin.close()
process.stdout.write(JSON.stringify(results), () => process.exit(0))

interface Interruption {
  readonly at: RolloutStepPhase
  happens(): void | Promise<void>
}

/**
 * Deploys the change and kills the deployer at `interruption`, if given. Then waits for automatic recovery and deploys
 * the base again.
 */
async function tryChange(
  name: string,
  target: LabRendering,
  interruption: Interruption | null,
): Promise<CorosyncChangeResult> {
  log(`change: ${name}`)
  const started = await countStarts()
  const watching = { on: true, fewest: nodes.length, activated: 0, lost: 0, back: 0 }
  const watch = (async () => {
    while (watching.on) {
      const count = (await readVotes()).filter((total) => total >= 2).length
      watching.fewest = Math.min(watching.fewest, count)
      if (count === 0 && watching.lost === 0) watching.lost = performance.now()
      if (count === nodes.length && watching.lost > 0 && watching.back === 0) watching.back = performance.now()
      await sleep(200)
    }
  })()
  let happened: Promise<void> = Promise.resolve()
  const deployer = context.deploy(sideOf(target), { previous: base, adopt: false, without: guests }, (event) => {
    context.reportEvent(event)
    if (event.kind !== 'phase') return
    if (event.phase === 'activated' && !event.isRollback) watching.activated = performance.now()
    if (event.phase !== interruption?.at) return
    deployer.kill()
    happened = Promise.resolve(interruption.happens())
  })
  const outcome = await deployer.outcome
  await happened
  if (interruption !== null) await waitForRollbackTimers(twin)
  const unwell = await waitForTwinHealth(groups, twin.machine, rehearsalHealthTimeoutMs)
  watching.on = false
  await watch
  const since = (moment: number) => (moment === 0 ? null : Math.round((moment - watching.activated) / 100) / 10)
  const [numbers, tokens] = [await matchInConfigs(/config_version: (\d+)/), await matchInConfigs(/token: (\d+)/)]
  const now = await countStarts()
  await sleep(interruption === null ? 0 : 32_000) // waits for the deployer's lease to expire
  const before = await deployTarget(outcome?.exit === 0 ? target : base, false)
  const back = await deployTarget(base, false)
  if (back?.exit !== 0) throw new Error(`${name}: ${JSON.stringify(back?.failure)}`)
  const result: CorosyncChangeResult = {
    name,
    exit: outcome?.exit ?? null,
    why: outcome?.failure?.what ?? '',
    fewest: watching.fewest,
    lost: since(watching.lost),
    back: since(watching.back),
    numbers: numbers.map(Number),
    tokens: tokens.map((token) => (token === null ? null : Number(token))),
    starts: now.map((count, index) => count - (started[index] ?? 0)),
    unwell,
    again: [before?.exit ?? null, before?.steps.length ?? -1],
  }
  log(JSON.stringify(result))
  return result
}

/**
 * Returns a script for every node that drops incoming corosync packets while the node's local copy has the short token.
 */
function packetDropScript(): string {
  const rule =
    'table inet hasty { chain in { type filter hook input priority -300; iifname != "lo" udp dport 5405-5412 drop; }; }'
  const condition = `if grep -q 'token: ${tooShortTokenMs}$' /etc/corosync/corosync.conf`
  return `while :; do ${condition}; then nft list table inet hasty >/dev/null 2>&1 || nft '${rule}'; else nft delete table inet hasty 2>/dev/null; fi; sleep 0.1; done`
}

async function powerCycle(node: string): Promise<void> {
  await twin.powerOff(node)
  await twin.powerOn(node)
  await execOrThrow(node, ['systemd-run', '--unit=hasty', '/bin/sh', '-c', packetDropScript()])
}

async function deployTarget(target: LabRendering, adopt: boolean) {
  const how = { previous: base, adopt, without: guests }
  return context.deploy(sideOf(target), how, context.reportEvent).outcome
}

async function waitUntilHealthy(): Promise<void> {
  const unwell = await waitForTwinHealth(groups, twin.machine, rehearsalHealthTimeoutMs)
  if (unwell !== null) throw new Error(unwell)
}

/** Returns the total votes that each node counts, or 0 for a node that is not quorate. */
async function readVotes(): Promise<readonly number[]> {
  return Promise.all(
    nodes.map(async (node) => {
      const { stdout } = await tryExec(node, ['timeout', '5', 'corosync-quorumtool', '-s'])
      return /^Quorate: +Yes$/m.test(stdout) ? Number(/^Total votes: +(\d+)/m.exec(stdout)?.[1]) : 0
    }),
  )
}

/** Ignores errors, because the node may be powered off at this moment. */
async function tryExec(node: string, argv: readonly string[]): Promise<{ readonly stdout: string }> {
  try {
    return await twin.machine(node).exec(argv)
  } catch {
    return { stdout: '' }
  }
}

/** Returns the match in /etc/pve/corosync.conf, followed by the match in each node's local copy. */
async function matchInConfigs(pattern: RegExp): Promise<readonly (string | null)[]> {
  const read = async (node: string, path: string) => (await twin.machine(node).exec(['cat', path])).stdout
  const texts = [await read(nodes[0] ?? '', '/etc/pve/corosync.conf')]
  for (const node of nodes) texts.push(await read(node, '/etc/corosync/corosync.conf'))
  return texts.map((text) => pattern.exec(text)?.[1] ?? null)
}

/** Counts the starts of corosync in each node's journal. */
async function countStarts(): Promise<readonly number[]> {
  const journal = async (node: string) => {
    const files = await readdir(join(twin.machine(node).root, 'var/log/journal')).catch(() => [])
    const command = files.length > 0 ? ['journalctl', '--merge'] : ['journalctl']
    return (await twin.machine(node).exec([...command, '-u', 'corosync', '-o', 'cat'])).stdout
  }
  return Promise.all(nodes.map(async (node) => (await journal(node)).split('Started corosync.service').length - 1))
}

async function execOrThrow(node: string, argv: readonly string[]): Promise<void> {
  const { exit, stderr } = await twin.machine(node).exec(argv)
  if (exit !== 0) throw new Error(`${node}: ${argv[0]}: ${stderr}`)
}
