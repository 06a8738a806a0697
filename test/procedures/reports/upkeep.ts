/** Compares the text and the JSON of `upkeep` with the packages and the boots of the cluster in memory. */
import * as assert from 'uvu/assert'
import type { HostUpdatePlan } from '../../../scripts/lib/procedures/upkeep/plan-updates.ts'
import type { UpkeepRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import { runUpkeep, type RollingUpdateOutcome } from '../../../scripts/lib/procedures/upkeep/rolling-update.ts'
import { formatHostUpdateRunOutcome } from '../../../scripts/lib/review/text/upkeep-text.ts'
import type { MemoryCluster } from '../../deployment/labs/memory-cluster.ts'

type HostState = MemoryCluster['hosts'][string]

export async function runCheckedUpkeep(cluster: MemoryCluster, request: UpkeepRequest): Promise<RollingUpdateOutcome> {
  const [hostsBefore, stateBefore] = [structuredClone(cluster.hosts), cluster.describe()]
  const restarted = new Set<string>()
  const run: UpkeepRequest['commands']['run'] = (host, argv, ...rest) => {
    if (argv[0] === 'systemctl' && argv[1] === 'restart') restarted.add(host)
    return request.commands.run(host, argv, ...rest)
  }

  const outcome = await runUpkeep({ ...request, commands: { ...request.commands, run } })
  const text = formatHostUpdateRunOutcome(outcome)
  if (!request.apply) assert.equal([cluster.hosts, cluster.describe()], [hostsBefore, stateBefore], 'a dry run')

  for (const plan of outcome.hosts) {
    assert.match(text, new RegExp(`^${plan.host} +${plan.state.replaceAll('-', ' ')}`, 'm'))
    // The restart of Ceph's daemons completes the update of an earlier run.
    if (plan.state === 'updated' && plan.packages.length === 0 && restarted.has(plan.host)) continue
    compareHost(plan, hostsBefore[plan.host]!, cluster.hosts[plan.host]!, text)
  }
  return outcome
}

function compareHost(plan: HostUpdatePlan, before: HostState, after: HostState, text: string): void {
  const { host, state, packages, removed } = plan
  const installed = Object.keys(after.has).filter((name) => after.has[name] !== before.has[name])
  const hasChanged = installed.length > 0 || after.boot !== before.boot
  const note = `${host} got [${installed.join()}] and rebooted ${after.boot - before.boot} times, but the text is:\n${text}`
  const isOpen = ({ note: progress }: HostState) => progress.includes('"turn"')

  // A failure may come at any point of an unfinished update.
  if (state === 'unfinished') return assert.ok(isOpen(after), note)
  assert.is(state === 'updated', hasChanged || (isOpen(before) && !isOpen(after)), note)
  if (state !== 'updated') return

  assert.not(isOpen(after), note)
  const listed = [...packages.map(({ name }) => name), ...removed]
  assert.equal(listed.toSorted(), installed.toSorted(), note)
  for (const { name, to } of packages) assert.ok(after.has[name] === to && text.includes(`→ ${to}`), note)
}
