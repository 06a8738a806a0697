/**
 * A program for `runTwinProgram`. A guest's node fails between two replication runs, and then the guest's backup gets a
 * restore test. The guest, HA and replication are simulated.
 */
import * as assert from 'uvu/assert'
import { haFailoverPolicy } from '../../../../renderers/proxmox/ha/failover.ts'
import { predictGuestFailovers } from '../../../../scripts/lib/analysis/guest-failover.ts'
import { waitForTwinHealth } from '../../../../scripts/lib/rehearsal/sampling/group-health.ts'
import { renderEdited, type LabEdit } from '../../edited-lab.ts'
import { startOperatedTwin } from './operator.ts'
import { waitUntil } from './wait-until.ts'

const { sh, quorate, deploy, twin, context, playGuests, pass } = await startOperatedTwin()
const storage =
  'tank: { zfspool: rpool/data, content: [images, rootdir] }, safe: { dir: /mnt/safe, shared: true, content: [backup] }'
const service: LabEdit = [
  'services/proxmox.yaml',
  null,
  `version: 9\nstorage: { ${storage} }\nbackups: { storage: safe }\n`,
]
const failoverEdits: readonly LabEdit[] = [
  service,
  ['guests/dns1.yaml', 'vmid:', 'survives: { node: 15m }\nbackup: daily\nvmid:'],
]
const readStatus = async (node: string) => {
  await sh(node, 'systemctl start quorate-health.service')
  return (await quorate(`status --host ${node}`)).out
}

await playGuests()
await sh(
  'pve1',
  'mkdir -p /etc/pve/nodes/pve1/lxc; printf "hostname: dns1\\nrootfs: tank:vm-101-disk-0,size=8G\\n" >/etc/pve/nodes/pve1/lxc/101.conf; pct start 101',
)
await sh('pve1', 'echo 0 >/etc/pve/sim/pve1/sim/last-sync')
await deploy(failoverEdits)
assert.match(await readStatus('pve1'), /pve2 has no copy of dns1[^]*dns1 has no backup/)
const disk = '/etc/pve/sim/$(uname -n)/volumes/tank.vm-101-disk-0'
const replicate = "sed -n 's/^local: //p' /etc/pve/replication.cfg | xargs -n 1 pvesr schedule-now"
await sh('pve1', `echo copied >${disk}; ${replicate}; vzdump 101 --storage safe; echo later >${disk}`)
assert.not.match(await readStatus('pve1'), '!')

const { lab } = await renderEdited('docs/examples/demo', failoverEdits)
const [predicted] = predictGuestFailovers(lab, haFailoverPolicy(lab)!, new Set(['pve1']), {
  nodes: ['pve2', 'pve3'],
  down: new Set(),
})
await twin.powerOff('pve1')
await sh(
  'pve3',
  'until corosync-quorumtool -s | grep -q "^Nodes: *2"; do sleep 1; done; sleep 3; ha-manager recover pve1',
)
assert.is(await sh(predicted?.to ?? '', `pct exec 101 -- true; cat ${disk}`), 'copied')
await twin.powerOn('pve1')
assert.is(await waitForTwinHealth(context.groups, twin.machine, 120_000), null)
const unitTimestamp = async (unit: string, what: string) =>
  Number(await sh('pve1', `systemctl show --value -p ExecMain${what}TimestampMonotonic ${unit}`))
const held = await unitTimestamp('quorate-hold', 'Exit')
assert.ok(held > 0 && held < (await unitTimestamp('corosync', 'Start')), 'the disks are held before corosync starts')
// pmxcfs connects to corosync up to 6 s later, and shows the files from before the failover until then.
await waitUntil(() => sh('pve1', 'ls /etc/pve/nodes/pve2/lxc/101.conf'))
await deploy(failoverEdits)
assert.is(await sh('pve1', 'grep target /etc/pve/replication.cfg | sort | xargs'), 'target pve1 target pve3')

const restoreTest = await quorate('restore-test dns1 --apply')
assert.match(restoreTest.out, 'was restored and tested')
assert.is(await sh('pve2', 'ls /etc/pve/nodes/pve2/lxc'), '101.conf')
await deploy([service])
await pass()
