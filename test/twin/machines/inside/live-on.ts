/** Runs enclosed: a guest's node dies between two copies, and its backup is tried. The guest, HA and the copies are played by pve-guests.py. */
import * as assert from 'uvu/assert'
import { failover } from '../../../../renderers/proxmox/ha/failover.ts'
import { restarts } from '../../../../scripts/lib/analysis/restart.ts'
import { untilHealthy } from '../../../../scripts/lib/twin/sampling/group-health.ts'
import { renderEdited, type Edit } from '../../edited-lab.ts'
import { operator } from './operator.ts'

const { sh, quorate, deploy, twin, context, playGuests, pass } = await operator()
const storage =
  'tank: { zfspool: rpool/data, content: [rootdir] }, safe: { dir: /mnt/safe, shared: true, content: [backup] }'
const service: Edit = [
  'services/proxmox.yaml',
  null,
  `version: 9\nstorage: { ${storage} }\nbackups: { storage: safe }\n`,
]
const living: readonly Edit[] = [
  service,
  ['guests/dns1.yaml', 'vmid:', 'survives: { node: 15m }\nbackup: daily\nvmid:'],
]
const statusOf = async (node: string) => {
  await sh(node, 'systemctl start quorate-health.service')
  return (await quorate(`status --host ${node}`)).out
}

playGuests()
await sh(
  'pve1',
  'mkdir -p /etc/pve/nodes/pve1/lxc; echo "rootfs: tank:subvol-101-disk-0,size=8G" >/etc/pve/nodes/pve1/lxc/101.conf; pct start 101',
)
await deploy(living)
assert.match(await statusOf('pve1'), /pve2 has no copy of dns1[^]*dns1 has no backup/)
await sh('pve1', 'pct exec 101 -- write copied; pvesr run; vzdump 101 --storage safe; pct exec 101 -- write later')
assert.not.match(await statusOf('pve1'), '!')

const { lab } = await renderEdited('scripts/demo/lab', living)
const [said] = restarts(lab, failover(lab)!, new Set(['pve1']), { nodes: ['pve2', 'pve3'], away: new Set() })
await twin.powerOff('pve1')
await sh(
  'pve3',
  'until corosync-quorumtool -s | grep -q "^Nodes: *2"; do sleep 1; done; sleep 3; ha-manager round pve1',
)
assert.is(await sh(said?.to ?? '', 'test -e "/etc/pve/nodes/$(uname -n)/lxc/101.conf"; pct exec 101 -- read'), 'copied')
await twin.powerOn('pve1')
assert.is(await untilHealthy(context.groups, twin.machine, 120_000), null)
const moment = async (unit: string, what: string) =>
  Number(await sh('pve1', `systemctl show --value -p ExecMain${what}TimestampMonotonic ${unit}`))
const held = await moment('quorate-hold', 'Exit')
assert.ok(held > 0 && held < (await moment('corosync', 'Start')), 'the disks are held before corosync starts')
await deploy(living)
assert.is(await sh('pve1', 'grep target /etc/pve/replication.cfg | sort | xargs'), 'target pve1 target pve3')

const tried = await quorate('restore-test dns1 --apply')
assert.match(tried.out, 'was restored, tried and removed')
assert.is(await sh('pve2', 'ls /etc/pve/nodes/pve2/lxc'), '101.conf')
await deploy([service])
await pass()
