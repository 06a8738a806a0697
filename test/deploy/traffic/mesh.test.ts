/** The check of ports in use follows the routes between the nodes. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { checkClosedPorts } from '../../../scripts/lib/deploy/traffic/check-closed-ports.ts'
import {
  commandOutputRecord,
  firewallServiceFile,
  ipAddressRecord,
  renderTrafficLab,
  trafficCheckArguments,
} from './traffic-lab.ts'

const corosync = { 'services/corosync.yaml': 'cluster: home\nlinks: [lan]\n' }

async function check(routes: string, flows = '') {
  const answer = (host: string) => [
    commandOutputRecord('sockets', 'tcp LISTEN 0 0 *:22 *:*\n'),
    commandOutputRecord('routes', host === 'pve1' ? routes : ''),
    ipAddressRecord(host),
  ]
  const scenario = {
    before: renderTrafficLab(corosync),
    after: renderTrafficLab({ ...corosync, ...firewallServiceFile('', flows) }),
    answer,
  }
  return (await checkClosedPorts(...trafficCheckArguments(scenario))).findings
}

test('a firewall is refused if it blocks a route that the lab does not describe, and the suggested flow resolves that', async () => {
  for (const route of [
    '192.0.2.13 dev en6 scope link',
    '192.0.2.13 proto ospf \\\tnexthop via 10.0.0.1 dev vmbr0 \\\tnexthop via 10.0.0.3 dev en6',
  ]) {
    const { blockers, snippets } = await check(route)
    assert.match(blockers[0]?.what ?? '', 'pve1 closes UDP 5405, needed by pve3')
    assert.equal((await check(route, snippets[0]?.lines.join('\n'))).blockers, [])
  }
  assert.equal((await check('192.0.2.13 dev vmbr0\n192.0.2.101 dev en6\n')).blockers, [])
})

test.run()
