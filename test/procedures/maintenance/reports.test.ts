/** What a maintenance reports about each operation is what the test double of the cluster shows afterwards. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { MaintenanceAction } from '../../../scripts/lib/procedures/maintenance/run-maintenance.ts'
import { formatMaintenanceReport } from '../../../scripts/lib/review/text/maintenance-text.ts'
import { downtimeClaims } from '../reports/downtime.ts'
import { createClusterDouble } from './cluster-double.ts'

type Cluster = ReturnType<typeof createClusterDouble>

async function checkReport(cluster: Cluster, action: MaintenanceAction): Promise<void> {
  const [guestsBefore, stateBefore] = [structuredClone(cluster.guests), cluster.describe()]
  const dryRun = await cluster.run(action, { apply: false })
  assert.equal(cluster.describe(), stateBefore)
  assert.ok(dryRun.operations.every(({ outcome, result }) => outcome === 'not-started' && result === undefined))

  const outcome = await cluster.run(action)
  const report = { format: 1, lab: 'demo', node: 'pve1', action, apply: true, ...outcome } as const
  const text = formatMaintenanceReport({ ...report, secondFailures: [], withoutUps: [] })
  assert.is(outcome.failure, null, text)

  const names = cluster.guests.map(({ name }) => name)
  const reported = { moved: new Set<string>(), stopped: new Set<string>(), started: new Set<string>() }
  for (const { kind, subject, result } of outcome.operations) {
    if (result === undefined) continue
    assert.ok(
      text.split('\n').some((line) => line.startsWith(`${subject} `) && line.includes(result)),
      text,
    )

    const row = downtimeClaims[kind]
    assert.ok(row, `reports/downtime.ts has no row for ${kind}`)
    const { guests: claim, stateLine, haState } = row
    if (haState !== undefined && action === 'start') {
      const named = cluster.guests.filter(({ name, vmid }) =>
        result.split(/[\s,:]+/).some((word) => word === name || word === String(vmid)),
      )
      assert.ok(named.length > 0 && named.every(({ hastate }) => hastate === haState), result)
    }

    const line = stateBefore.find((each) => each.startsWith(`${stateLine}:`))
    assert.not(line !== undefined && cluster.describe().includes(line), `${kind} has not changed "${line}"`)

    const isOfGuest = names.includes(subject)
    const guests = isOfGuest ? [subject] : result.split(/[\s,]+/).filter((word) => names.includes(word))
    if (claim !== undefined) for (const guest of guests) reported[claim].add(guest)
    if (isOfGuest) assert.match(result, `to ${cluster.byName(subject).node}`)
  }

  const listChanged = (key: 'node' | 'status', value?: string) =>
    guestsBefore.flatMap(({ name, [key]: before }) => {
      const after = cluster.byName(name)[key]
      return after !== before && after === (value ?? after) ? [name] : []
    })
  const inOrder = (guests: ReadonlySet<string>) => names.filter((name) => guests.has(name))
  assert.equal(
    [reported.moved, reported.stopped, reported.started].map(inOrder),
    [listChanged('node'), listChanged('status', 'stopped'), listChanged('status', 'running')],
    text,
  )
  assert.equal((await cluster.run(action)).operations, [])
}

test('the start and the end name exactly the guests that have moved, stopped or started', async () => {
  const cluster = createClusterDouble()
  await checkReport(cluster, 'start')
  await checkReport(cluster, 'end')
})

test.run()
