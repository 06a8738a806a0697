/**
 * A program for `runTwinProgram`. Deploys a lab with Prometheus on a twin and powers a node off. Prints as JSON the
 * state of the targets beforehand, and the alerts that fired.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { rehearsalHealthTimeoutMs } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { waitForTwinHealth } from '../../../../scripts/lib/rehearsal/sampling/group-health.ts'
import { openTestTwin } from './test-twin.ts'

export interface MonitoringResult {
  /** Keyed by "job host". The value is "1" if the target is up. */
  readonly targets: Readonly<Record<string, string>>
  /** Alerts that kept firing while nothing was wrong. */
  readonly early: readonly string[]
  /** Alerts that fired after the node was powered off. */
  readonly alerts: readonly string[]
}

/** An alert fires a minute after its cause is detected, and is passed on at the next evaluation. */
const timeoutSeconds = 300

const { context, lab, base, sideOf } = await openTestTwin()
const { twin, nodes, guests, groups } = context
const [watcher = '', victim = ''] = nodes
const address = lab.hosts[watcher]?.addresses['services']?.addresses[0]?.ip ?? ''
await twin.startNodes(nodes)
const outcome = await context.deploy(
  sideOf(base),
  { previous: base, adopt: true, without: guests },
  context.reportEvent,
).outcome
if (outcome?.exit !== 0) throw new Error(JSON.stringify(outcome?.failure))
const nodeGroups = groups.filter(({ members }) => members.every(({ host }) => nodes.includes(host)))
const unhealthy = await waitForTwinHealth(nodeGroups, twin.machine, rehearsalHealthTimeoutMs)
if (unhealthy !== null) throw new Error(unhealthy)

const up = async () => {
  // Targets left over from Debian's default configuration have no host label.
  const found = (await query('up{host!=""}')).map(({ job, host, value }) => [`${job} ${host}`, value ?? ''] as const)
  return Object.fromEntries(found)
}
const firing = async () =>
  (await query('ALERTS{alertstate="firing"}')).map(({ alertname = '' }) => alertname).toSorted()
const targets = await until(up, (all) => Object.keys(all).length > 0 && Object.values(all).every((is) => is === '1'))
// Waits for alerts to clear, because the cluster was the last service to start.
const early = await until(firing, (all) => all.length === 0)
await twin.powerOff(victim)
const alerts = await until(firing, (all) => all.includes('QuorumMemberMissing'))
await twin.close()
process.stdout.write(JSON.stringify({ targets, early, alerts } satisfies MonitoringResult), () => process.exit(0))

/** Polls until the result is good or the time is up, and returns the last result. */
async function until<T>(read: () => Promise<T>, isGood: (result: T) => boolean): Promise<T> {
  const end = performance.now() + timeoutSeconds * 1000
  for (;;) {
    const result = await read()
    if (isGood(result) || performance.now() > end) return result
    await sleep(2000)
  }
}

/** Returns the labels and value of each series that the expression yields. */
async function query(expression: string): Promise<readonly Readonly<Record<string, string>>[]> {
  const argv = ['promtool', 'query', 'instant', `http://${address}:9090`, expression]
  const { stdout } = await twin.machine(watcher).exec(argv)
  return stdout.split('\n').flatMap((line) => {
    const value = /=> (\S+) @/.exec(line)?.[1]
    const labels = [...line.matchAll(/(\w+)="([^"]*)"/g)].map(([, name = '', text = '']) => [name, text] as const)
    return value === undefined ? [] : [{ ...Object.fromEntries(labels), value }]
  })
}
