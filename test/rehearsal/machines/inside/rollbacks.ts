/**
 * A program for `runTwinProgram`. Adds and changes each service in a step that fails, and compares the running state of
 * all nodes before the step and after its rollback. Then cuts the power in the middle of a step. Prints the results as
 * JSON.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../../../scripts/lib/hosts/event.ts'
import {
  deployRehearsalBaseline,
  rehearsalHealthTimeoutMs,
  afterAllSteps,
} from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { listRenderedGroups } from '../../../../scripts/lib/bundle/list-groups.ts'
import { waitForTwinHealth } from '../../../../scripts/lib/rehearsal/sampling/group-health.ts'
import { withFailingProbe } from '../../../deployment/labs/small-lab.ts'
import { addedCases, everyAddition, rollbackCases } from '../rollback-cases.ts'
import { cutPowerInStep, type AfterPowerCut } from './power-cut.ts'
import { openTestTwin } from './test-twin.ts'

export interface RollbackAttempt {
  readonly name: string
  readonly exit: number | null
  readonly failure: string
  readonly wasActivated: boolean
  /** Lines of the state that were removed ("-") or added ("+"). */
  readonly differences: readonly string[]
}

export interface RollbackResults {
  readonly attempts: readonly RollbackAttempt[]
  readonly powerCut: AfterPowerCut
}

/**
 * Reads the state independently of the product's snapshots. It omits the index, MAC address, link-local address and
 * stable_secret, which a VPN interface changes on every restart.
 */
const stateScript = String.raw`
ip -o link | sed -E 's/^[0-9]+: ([^:@]*)[^ ]* <.*> (mtu [0-9]+) qdisc [^ ]+ (master [^ ]+)?.*/link \1 \2 \3/'
ip -o address show scope global | awk '{ print "address", $2, $4 }'
ip route show table all | grep -v 'fe80::'; ip rule
sysctl -a --pattern '^(net[.]ipv4|net[.]ipv6[.]conf|vm[.]swappiness)' | grep -v -e fastopen_key -e stable_secret
nft list tables | while read -r table; do nft -s list $table | xargs -d '\n'; done
wg show all allowed-ips; wg show all listen-port; wg show all peers
systemctl list-unit-files --no-legend --state=enabled --type=service,timer | awk '{ print "enabled", $1 }'
systemctl list-units --no-legend --plain --state=active --type=service,timer | awk '$1 !~ /^(user|quorate-revert|ssh-late)/ { print "active", $1 }'
ss -Hlntu | awk '{ port = $5; sub(/.*:/, "", port); if (port + 0 < 32768) print "listens", $1, $5 }'
corosync-cmapctl -g runtime.config.totem.token; chronyc -n -c sources | cut -d, -f3
pgrep -a '^prometheus$' | cut -d' ' -f2-; for pid in $(pgrep -x etcd); do tr '\0' '\n' </proc/$pid/environ | grep ^ETCD_HEART; done
cat /etc/hosts /etc/resolv.conf`

const stage = await openTestTwin()
const { context, changed, sideOf } = stage
await context.twin.startNodes(context.nodes)
await deployRehearsalBaseline(context)
let deployed = stage.base
const attempts: RollbackAttempt[] = []

for (const [name, { add = [], failing = name }] of addedCases) {
  await attempt(`${name} is added`, withFailingProbe(await changed(add), failing))
}
await deployAll()
for (const [name, { change, failing = name }] of Object.entries(rollbackCases)) {
  await attempt(`${name} is changed`, withFailingProbe(await changed([...everyAddition, ...change]), failing))
}
const several = ['custom', 'sysctl', 'interfaces'].flatMap((name) => rollbackCases[name]?.change ?? [])
const lastFails = withFailingProbe(await changed([...everyAddition, ...several]), 'interfaces')
await attempt('custom and sysctl are confirmed before interfaces fails', lastFails)
const powerCut = await cutPowerInStep(stage, deployed, everyAddition)
process.stdout.write(JSON.stringify({ attempts, powerCut } satisfies RollbackResults), () => process.exit(0))

function deploy(target: LabRendering, report: (event: DeployEvent) => void) {
  return context.deploy(
    sideOf(target),
    { previous: deployed, adopt: true, without: [], fullSoaksFrom: afterAllSteps },
    report,
  ).outcome
}

async function deployAll(): Promise<void> {
  const all = await changed(everyAddition)
  const outcome = await deploy(all, context.reportEvent)
  if (outcome?.exit !== 0) throw new Error(`the services cannot be deployed: ${JSON.stringify(outcome?.failure)}`)
  deployed = all
}

async function attempt(name: string, target: LabRendering): Promise<void> {
  context.reportStage(name)
  const unhealthy = await waitForTwinHealth(
    listRenderedGroups(deployed),
    context.twin.machine,
    rehearsalHealthTimeoutMs,
  )
  if (unhealthy !== null) throw new Error(`before "${name}": ${unhealthy}`)
  const before = await readRunningState()
  let wasActivated = false
  const outcome = await deploy(target, (event) => {
    context.reportEvent(event)
    wasActivated ||= event.kind === 'phase' && event.phase === 'activated'
  })
  // A restarted daemon needs a moment to open its ports.
  let differences = diffStates(before, await readRunningState())
  for (let tries = 0; tries < 30 && differences.length > 0; tries += 1) {
    await sleep(1000)
    differences = diffStates(before, await readRunningState())
  }
  const failure = `${outcome?.failure?.what}; ${outcome?.failure?.now}`
  attempts.push({ name, exit: outcome?.exit ?? null, failure, wasActivated, differences })
}

async function readRunningState(): Promise<ReadonlySet<string>> {
  const all = context.nodes.map(async (host) => {
    const { stdout } = await context.twin.machine(host).exec(['sh', '-c', stateScript])
    if (!stdout.includes('active ssh.service')) throw new Error(`the state of ${host} cannot be read`)
    return stdout.split('\n').map((line) => `${host}: ${line}`)
  })
  return new Set((await Promise.all(all)).flat())
}

function diffStates(before: ReadonlySet<string>, after: ReadonlySet<string>): readonly string[] {
  return [
    ...[...before].filter((line) => !after.has(line)).map((line) => `- ${line}`),
    ...[...after].filter((line) => !before.has(line)).map((line) => `+ ${line}`),
  ]
}
