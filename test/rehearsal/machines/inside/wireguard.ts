/**
 * A program for `runTwinProgram`. Runs the example lab's nodes with WireGuard next to tinc, through every kind of
 * change and a failure of every link. Prints how long pings went unanswered.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { pingIntervalMs, startPingSampler } from '../../../../scripts/lib/rehearsal/sampling/samplers.ts'
import { findAvailabilityGaps, longestGapSeconds } from '../../../../scripts/lib/rehearsal/sampling/series.ts'
import {
  otherAddress,
  otherPort,
  secondLink,
  withoutThirdNode,
  withWireguard,
} from '../../../renderers/services/wireguard-lab.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { startOperatedTwin } from './operator.ts'

const { sh, deploy, twin, pass } = await startOperatedTwin()

/** Counts the pings from one node to another that are lost while `act` runs. Pings must succeed again afterwards. */
async function countLostPings(title: string, from: number, to: number, act: () => Promise<unknown>): Promise<number> {
  const ping = startPingSampler(`pve${from}`, `10.0.2.${to}`)
  await sleep(1000)
  const startedAt = Date.now()
  await act()
  await sh(`pve${from}`, `ping -c 1 -w 5 10.0.2.${to}`)
  const ended = Date.now()
  await sleep(1500)
  const samples = await ping.stop()
  process.stderr.write(
    `silence, ${title}: ${longestGapSeconds(findAvailabilityGaps({ samples, intervalMs: pingIntervalMs }, startedAt, ended)).toFixed(1)} s\n`,
  )
  return samples.filter(({ isUp, at }) => !isUp && at > startedAt && at < ended).length
}

await sh('pve1', 'ping -c 1 -w 5 fd00:2::2')
// A node whose babeld has stopped is reached directly, even while its peers' babeld still marks it as unreachable.
await sh('pve3', 'systemctl stop quorate-babeld')
await sh(
  'pve1',
  'timeout 20 sh -c "until ip route | grep ^unreachable.10.0.2.3; do sleep 0.2; done"; ping -c 1 -w 3 10.0.2.3; ping -c 1 -w 3 fd00:2::3',
)
await sh('pve3', 'systemctl start quorate-babeld')
assert.is(await countLostPings('between others while a node leaves', 1, 2, () => deploy([withoutThirdNode])), 0)
assert.is(await sh('pve3', 'wg show interfaces; systemctl list-units --failed --no-legend "wg*" "quorate*"'), '')
assert.is(await countLostPings('between others while a node comes', 1, 2, () => deploy([])), 0)
assert.is(await countLostPings('between others while an address changes', 1, 2, () => deploy([otherAddress])), 0)
await deploy([])

// The providers have not opened the new ports, so the first step is rolled back.
const onAll = (script: string) => Promise.all([1, 2, 3].map((id) => sh(`pve${id}`, script)))
await onAll(
  "nft 'table inet provider { chain in { type filter hook input priority -9; udp dport 51920-51952 drop; }; }'",
)
await deploy([otherPort], [], 3)
assert.equal(await onAll('wg show fast listen-port'), ['51820', '51820', '51820'])
await onAll('for id in 1 2 3; do ping -c 1 -w 20 10.0.2.$id; done; nft delete table inet provider')

await countLostPings('while the port changes', 1, 2, () => deploy([otherPort]))
const used: readonly LabEdit[] = [
  otherPort,
  secondLink[0]!,
  ['services/proxmox.yaml', null, 'version: 9\ndatacenter: { migration: { network: fast } }\n'],
]
await deploy(used)
assert.match(await sh('pve2', 'cat /etc/pve/datacenter.cfg'), 'network=10.0.2.0/24')

const key = await sh('pve3', 'wg show fast public-key; rm /var/lib/quorate/keys/wireguard.fast.pve3.pem')
const replace = () =>
  countLostPings('to a node whose key is replaced', 1, 3, () => deploy(used, ['wireguard.fast.pve3']))
assert.is(await countLostPings('between others while a key is replaced', 1, 2, replace), 0)
assert.is.not(await sh('pve3', 'wg show fast public-key'), key)
await countLostPings('to a node whose tunnel is restarted', 1, 3, () =>
  sh('pve3', 'systemctl restart wg-quick@fast; sleep 10'),
)
await twin.powerOff('pve3')
await twin.powerOn('pve3')
await sleep(45_000)

// With tinc stopped, corosync has only the WireGuard link.
for (const id of [1, 2, 3]) await sh(`pve${id}`, 'systemctl stop tinc@cluster')
for (const [one, other] of [
  [1, 2],
  [1, 3],
  [2, 3],
] as const) {
  const ends = [`pve${one}`, `pve${other}`] as const
  await sleep(10_000)
  const voting = (host: string) =>
    sh(host, 'for _ in $(seq 30); do corosync-quorumtool -s | grep "^Total votes: *3"; sleep 1; done')
  assert.ok(
    (await countLostPings(`line ${ends.join('-')} cut`, one, other, () =>
      twin.setLinkState(ends, 'up', 'silent').then(() => Promise.all(ends.map(voting))),
    )) > 0,
  )
  await twin.setLinkState(ends, 'silent', 'up')
}
for (const id of [1, 2, 3]) await sh(`pve${id}`, 'systemctl start tinc@cluster; sleep 10')
await countLostPings('while detours are turned off', 1, 2, () =>
  deploy([...used, [withWireguard[1]![0], 'true', 'false']]),
)
await pass()
