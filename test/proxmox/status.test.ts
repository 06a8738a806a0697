/** `status` after a new guest, beside a guest that was created by hand, and without its storages. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('status')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const status = async () => (await user.quorate('status')).stdout
const checkHealth = () => sh('systemctl start quorate-health.service; cat /run/quorate-health')
const mountShare = 'mkdir -p /mnt/nas; mount --bind /mnt/rehearsal /mnt/nas'
const proxmox = `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { dir: /mnt/nas, shared: true, mountpoint: true, content: [backup] }
backups: { storage: safe }
`
const wiki =
  'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: { disk: 1GiB }\nbackup: daily\n'

test('a new guest is not reported as missing, although the health check ran before it existed', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': proxmox, 'guests/wiki.yaml': wiki })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh(mountShare)
  user.commit()
  await user.deploy('--adopt')
  // Whether the timer fires before the creation is a matter of seconds, so the guest is hidden for one check.
  await sh('systemctl stop quorate-health.timer quorate-health.service; mv /etc/pve/lxc/110.conf /root/')
  assert.match(await checkHealth(), 'the cluster does not list wiki')
  await sh('cp /root/110.conf /etc/pve/lxc/')
  const text = await status()
  assert.match(text, '110 wiki  running on pve1 · no backup found')
  assert.not.match(text, /does not list|quorate status/)
})

test('a missing backup is reported with the age of the finding, until the guest has one', async () => {
  await checkHealth()
  assert.match(await status(), /! wiki has no backup.*\(checked \d+ min ago\)/)
  await sh('vzdump 110 --storage safe --mode stop --compress zstd --bwlimit 0')
  const text = await status()
  assert.match(text, 'rebuild: every guest has a recent backup outside the lab')
  assert.not.match(text, 'no backup')
})

test('the verdict names a guest that was created by hand', async () => {
  await sh('qm create 200 --name scratch --memory 64')
  const text = await status()
  assert.match(text, /no backup found · not in the lab\nrebuild: only the lab's.*\n.*no recent backup: 200 scratch/)
})

test('the guests and their backups are listed without pvesh', async () => {
  await sh('chmod -x /usr/bin/pvesh')
  const text = await status().finally(() => sh('chmod +x /usr/bin/pvesh'))
  assert.match(text, /110 wiki +running on pve1 · backed up \d+ min ago\n.*200 scratch +stopped on pve1/)
})

test('the backups on a disabled storage are unknown', async () => {
  await sh('pvesm set safe --disable 1')
  const text = await status()
  assert.match(text, /wiki .* backups unknown\n[^]*rebuild: unknown[^]*"safe" is disabled/)
  await sh('pvesm set safe --delete disable')
})

test('after a reboot without the share, backups are unknown and offline storages are listed', async () => {
  await sh('pvesm add dir media --path /mnt/media --content images; pvesm set media --is_mountpoint 1')
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await nodes.until('pve1', 'pct exec 110 -- true', 180)
  const text = await status()
  assert.match(text, /! .*\bmedia\b/)
  assert.match(text, /wiki .* backups unknown\n[^]*rebuild: unknown[^]*not listed: .*safe/)
  assert.not.match(`${text}${await checkHealth()}`, /no (?:recent )?backup|could be lost/)
})

test('the advice for a stopped health check restarts its timer', async () => {
  await sh(`${mountShare}; systemctl stop quorate-health.timer quorate-health.service`)
  await sh('touch -d "1 hour ago" /run/quorate-health')
  const text = await status()
  assert.match(text, /wiki .* backed up \d+ min ago\n/)
  await sh(/not been checked recently; run "(.*)"/.exec(text)?.[1] ?? 'false')
  assert.is(await sh('systemctl is-active quorate-health.timer; find /run/quorate-health -mmin +5'), 'active')
})

test.after(() => nodes.twin.close())
test.run()
