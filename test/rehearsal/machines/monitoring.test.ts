import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'
import type { MonitoringResult } from './inside/monitoring.ts'

const service = `network: services
servers: [pve1]
exporters: [nodes]
interval: 5
quorum: [nodes]
alertmanager:
  webhook: { url: 'http://10.0.1.99/' }
`
const prometheus: readonly LabEdit[] = [['services/prometheus.yaml', null, service]]

twinTest('Prometheus scrapes every target of the lab, and raises an alert for a node that is powered off', async () => {
  const found = JSON.parse(await runTwinProgram('docs/examples/demo', 'monitoring.ts', prometheus)) as MonitoringResult
  const { targets, early, alerts } = found
  const nodes = ['pve1', 'pve2', 'pve3'].map((host) => `node ${host}`)
  assert.equal(Object.keys(targets).toSorted(), ['alertmanager pve1', ...nodes, 'prometheus pve1'])
  assert.equal([...new Set(Object.values(targets))], ['1'])
  assert.equal(early, [])
  assert.ok(alerts.includes('QuorumMemberMissing'), JSON.stringify(found))
  assert.not(alerts.includes('QuorumLost'), 'two of three are a quorum')
  assert.equal(rehearsalLeftovers(), [])
})

test.run()
