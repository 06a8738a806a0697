/**
 * Runs enclosed, as a program: deploys a lab with Prometheus on a twin, and takes the power from a node; prints a JSON document with what
 * Prometheus said before, and which alerts came.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { healthyMs } from '../../../../scripts/lib/twin/rehearsal-context.ts'
import { untilHealthy } from '../../../../scripts/lib/twin/sampling/group-health.ts'
import { ownStage } from './own-stage.ts'

export interface Found {
  /** By "job host": "1" where the target answers. */
  readonly targets: Readonly<Record<string, string>>
  /** Alerts that went on firing while nothing was wrong. */
  readonly early: readonly string[]
  /** Those that fired once a node was off. */
  readonly alerts: readonly string[]
}

/** An alert comes a minute after its cause was seen, and is passed on at the next look. Seconds. */
const patience = 300

const { context, lab, base, sideOf } = await ownStage()
const { twin, nodes, guests, groups } = context
const [watcher = '', victim = ''] = nodes
const address = lab.hosts[watcher]?.addresses['services']?.addresses[0]?.ip ?? ''
await twin.startNodes(nodes)
const outcome = await context.deploy(sideOf(base), { former: base, adopt: true, without: guests }, context.event)
  .outcome
if (outcome?.exit !== 0) throw new Error(JSON.stringify(outcome?.failure))
const own = groups.filter(({ members }) => members.every(({ host }) => nodes.includes(host)))
const unwell = await untilHealthy(own, twin.machine, healthyMs)
if (unwell !== null) throw new Error(unwell)

const up = async () => {
  // What Debian's own configuration had it watch before has no host.
  const found = (await query('up{host!=""}')).map(({ job, host, value }) => [`${job} ${host}`, value ?? ''] as const)
  return Object.fromEntries(found)
}
const firing = async () =>
  (await query('ALERTS{alertstate="firing"}')).map(({ alertname = '' }) => alertname).toSorted()
const targets = await until(up, (all) => Object.keys(all).length > 0 && Object.values(all).every((is) => is === '1'))
// The cluster was the last to come up.
const early = await until(firing, (all) => all.length === 0)
await twin.powerOff(victim)
const alerts = await until(firing, (all) => all.includes('QuorumMemberMissing'))
await twin.close()
process.stdout.write(JSON.stringify({ targets, early, alerts } satisfies Found), () => process.exit(0))

/** The last answer, good or not, once it is good or time is up. */
async function until<T>(ask: () => Promise<T>, isGood: (answer: T) => boolean): Promise<T> {
  const end = performance.now() + patience * 1000
  for (;;) {
    const answer = await ask()
    if (isGood(answer) || performance.now() > end) return answer
    await sleep(2000)
  }
}

/** The series that the expression comes to: their labels, and the value. */
async function query(expression: string): Promise<readonly Readonly<Record<string, string>>[]> {
  const argv = ['promtool', 'query', 'instant', `http://${address}:9090`, expression]
  const { stdout } = await twin.machine(watcher).exec(argv)
  return stdout.split('\n').flatMap((line) => {
    const value = /=> (\S+) @/.exec(line)?.[1]
    const labels = [...line.matchAll(/(\w+)="([^"]*)"/g)].map(([, name = '', text = '']) => [name, text] as const)
    return value === undefined ? [] : [{ ...Object.fromEntries(labels), value }]
  })
}
