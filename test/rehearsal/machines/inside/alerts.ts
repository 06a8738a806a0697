/** A program for `runTwinProgram`. corosync, the timers and the receivers are real, and the backups are simulated. */
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { prepareReceivers } from '../../../renderers/notify/receivers.ts'
import { applyLabEdit, type LabEdit } from '../../edited-lab.ts'
import { local, startOperatedTwin } from './operator.ts'
import type { TwinProgramInput } from './test-twin.ts'
import { waitUntil } from './wait-until.ts'

const { sh, deploy, rollBack, quorate, twin, nodes, folder, context, playGuests, pass } = await startOperatedTwin()
const address = '198.18.255.1'
const topic = `http://${address}:2586/lab`

const receivers = prepareReceivers(folder, address)
writeFileSync(join(folder, 'start'), receivers.start)
await local(`ip netns exec wan. sh ${folder}/start`)
const { images } = JSON.parse(process.argv[2] ?? '') as TwinProgramInput
const ntfy = ['ntfy', 'serve', '--config', '/dev/null', '--listen-http', `${address}:2586`]
const unlimited = ['--visitor-request-limit-burst', '100000']
spawn('ip', ['netns', 'exec', 'wan.', 'chroot', images['ntfy']?.folder ?? '', ...ntfy, ...unlimited], {
  stdio: ['ignore', 'ignore', 'inherit'],
})

const mail = 'to: [admin@example.com], from: lab@example.com, caFile: ca.pem'
const notify = `notify:
  tls: { email: { ${mail}, server: '${address}:465' } }
  starttls: { email: { ${mail}, server: '${address}:587', user: lab } }
  hook: { webhook: { url: 'http://${address}:8080/' } }
  phone: { ntfy: { url: '${topic}' } }
`
const storage = 'safe: { dir: /mnt/safe, shared: true, content: [backup] }'
const backups: readonly LabEdit[] = [
  ['services/proxmox.yaml', null, `version: 9\nstorage: { ${storage} }\nbackups: { storage: safe }\n`],
  ...['dns1', 'dns2'].map((guest): LabEdit => [`guests/${guest}.yaml`, 'vmid:', 'backup: daily\nvmid:']),
]
const edits: readonly LabEdit[] = [
  ...backups,
  ['lab.yaml', 'management:', `${notify}management:`],
  ['files/ca.pem', null, receivers.certificate],
]

const onNodes = (script: string) =>
  Promise.all(nodes.filter((node) => twin.machine(node).isOn).map((node) => sh(node, script)))
/** Its timer would take five minutes. */
const runHealthCheck = () => onNodes('systemctl start quorate-health.service')
const listTraces = () =>
  onNodes(`systemctl list-units --all --no-legend 'quorate-notify*'; ss -Hltn sport = :5490
    find /etc /var/lib -path '*quorate*notify*' ! -type d`)

async function backUp(): Promise<void> {
  for (const id of [1, 2]) await sh(`pve${id}`, `vzdump 10${id} --storage safe`)
}

const expected: string[] = []

/** Waits for one more message, lets all nodes send again at once, and compares everything that has arrived so far. */
async function expectMessage(title: string): Promise<void> {
  expected.push(`[example] ${title}`)
  await waitUntil(() => receivers.readTitles(8080).length >= expected.length, 420)
  await runHealthCheck()
  for (let round = 0; round < 3; round += 1) await onNodes('systemctl start quorate-notify.service')
  for (const port of [465, 587, 8080]) assert.equal(receivers.readTitles(port), expected)
  assert.equal((await local(`curl -sSf '${topic}/json?poll=1' | jq -r .title`)).split('\n'), expected)
}

await playGuests()
for (const id of [1, 2]) {
  const guests = `/etc/pve/nodes/pve${id}/lxc`
  await sh(`pve${id}`, `mkdir -p ${guests}; echo 'rootfs: tank:subvol-10${id}-disk-0,size=8G' >${guests}/10${id}.conf`)
  await sh(`pve${id}`, `echo safe >/etc/pve/sim/pve${id}/sim/storages`)
}
await backUp()

context.reportStage('a rollback leaves nothing behind')
await rollBack(edits, 'notify.exchange')
assert.equal(await listTraces(), ['', '', ''])

context.reportStage('a healthy lab sends only the test message')
await deploy(edits)
for (const edit of edits) applyLabEdit(join(folder, 'repository/lab'), edit)
assert.is((await quorate('notify --apply --host pve1')).exit, 0)
await expectMessage('Test message from pve1')

context.reportStage('the backups of two guests on two nodes stop')
await sh('pve1', `touch -d '40 hours ago' /etc/pve/sim/*/backups/*`)
await runHealthCheck()
await runHealthCheck()
await expectMessage('the newest backup of dns1 is 40 h old (and 1 more)')
await backUp()
await runHealthCheck()
await expectMessage('Resolved: the newest backup of dns1 is 40 h old (and 1 more)')

context.reportStage('a node is lost, and then the quorum')
await twin.powerOff('pve1')
await expectMessage('pve1 has left the cluster')
await twin.powerOff('pve2')
await expectMessage('pve3 has no quorum, because it has lost pve1, pve2')
await twin.powerOn('pve2')
await expectMessage('Resolved: pve3 has no quorum, because it has lost pve1, pve2')
await twin.powerOn('pve1')
await expectMessage('Resolved: pve1 has left the cluster')

context.reportStage('a node rolls back a step that locked the deployer out')
const lockout: LabEdit = ['services/firewall.yaml', 'hosts:', 'management: [192.0.2.250]\nhosts:']
await deploy([...edits, lockout], [], 3)
await runHealthCheck()
await expectMessage('pve1 rolled back a deployment step by itself')
await deploy([...edits, lockout, ['services/firewall.yaml', '192.0.2.250', "198.18.0.2, '2001:2::2'"]])
await runHealthCheck()
await expectMessage('Resolved: pve1 rolled back a deployment step by itself')

await deploy(backups)
assert.equal(await listTraces(), ['', '', ''])
await pass()
